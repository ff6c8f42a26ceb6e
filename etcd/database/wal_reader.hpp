// SPDX-License-Identifier: MPL-2.0
// wal_reader: compares etcd's WAL with its database.
//
// etcd acknowledges a write once it has applied the write, and commits it to the database later.
// The reader finds the last entry that the database includes, and the writes after that entry. It
// accepts any bytes, and throws Malformed. Must not know: what a write changes.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "etcd/database/database_reader.hpp"
#include "etcd/database/file.hpp"

namespace raftbus::etcd::database {

struct EntryPosition {
    std::uint64_t index = 0;
    std::uint64_t term = 0;  // It is 0 if the WAL does not show the term.
};

struct MissingWrite {
    std::uint64_t index = 0, term = 0;
    std::string_view kind;  // For a message: "a put".
};

struct EntryChecksum {
    std::uint64_t index = 0;
    std::uint32_t crc = 0;
    static void fields(auto& self, auto&& use) {
        use(1, "index", self.index);
        use(2, "crc", self.crc);
    }
};

struct LoggedMemberChange {
    std::uint64_t index = 0;
    std::string change;  // It is an encoded ConfChange.
};

// All lists are in the order of their entries.
struct WalSummary {
    std::uint64_t cluster = 0, member = 0;  // The ids of the WAL's owner.
    // The recorded commit index. etcd buffers this record, so it is too low after a kill.
    std::uint64_t committed = 0;
    // The database has the effect of all entries up to this one, which is committed.
    EntryPosition applied;
    // Like `applied`, if the later transactions and deletions have had no effect. It is higher only
    // for etcd 3.4, whose database does not record such entries.
    std::uint64_t settled = 0;
    std::vector<MissingWrite> missing;  // The writes after `applied`, whether committed or not.
    // No user has changed between this entry and `applied`.
    std::uint64_t accounts_changed = 0;
    bool restored = false;  // A restore has written the WAL, and no leader has been elected since.
    // The first committed requests of the cluster, if the WAL still has them.
    std::vector<EntryChecksum> opening;
    std::uint64_t complete_after = 0;  // The WAL has every entry after this one.
    std::vector<LoggedMemberChange> member_changes;
    // The name that each member has published at its last start, by its id. The database of etcd
    // 3.5 lacks the names of members that were added later.
    std::map<std::uint64_t, std::string> names;
};

class WalReader {
public:
    // The summary of the database must outlive the reader.
    explicit WalReader(const Summary& database) : database_(database) {}

    // Reads the next file. Only the `last` file may end with an incomplete record.
    void read(const File& file, bool last);
    // Call this method after the last file. A WAL that ends before the database is malformed.
    WalSummary finish() const;

private:
    enum class Effect : std::uint8_t {
        none,
        change,
        possible_change,  // Such a request often leaves the keys as they are.
        accounts,
        enable,
        grant,
        revoke,
        members,
    };
    struct TailEntry {
        EntryPosition at;
        Effect effect = Effect::none;
        std::string_view kind = {};
        std::uint64_t lease = 0;  // The lease of a grant or a revocation.
    };

    bool take_record(std::string_view bytes);
    void take_entry(std::string_view bytes);
    void take_snapshot(EntryPosition at);
    void forget_from(std::uint64_t index);
    static TailEntry classify(EntryPosition at, std::string_view request);
    EntryPosition last_included(bool possible_changes_failed) const;

    const Summary& database_;
    std::uint32_t crc_ = 0;  // The checksum of the data of all earlier records.
    WalSummary log_;         // finish() adds the fields that depend on the WAL's end.
    EntryPosition last_;
    std::uint64_t snapshot_ = 0;     // The index of the newest snapshot.
    std::uint64_t stored_term_ = 0;  // The term of the entry at the consistent index.
    std::vector<TailEntry> tail_;    // The entries after the consistent index.
};

}  // namespace raftbus::etcd::database
