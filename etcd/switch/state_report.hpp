// SPDX-License-Identifier: MPL-2.0
// state_report: what a member tells the others about etcd's data in its directory.
//
// All indexes and terms are those of etcd's Raft log. The structs are sent and stored as protocol
// buffers, so the numbers of their fields never change. Must not know: which state wins.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "etcd/database/wal_reader.hpp"
#include "etcd/switch/etcd_directory.hpp"
#include "etcd/switch/key_checksums.hpp"
#include "messages/raft/membership.hpp"

namespace raftbus::etcd::takeover {

struct ReportedMember {
    std::uint64_t id = 0;
    std::string name = {};  // It is empty if the member has never started.
    std::string url = {};   // The peer URL to which the other members connect.
    std::string peer = {};  // That URL as an endpoint.
    bool learner = false;

    // Returns "m2 (https://10.0.0.2:2380)".
    std::string text() const;
    static void fields(auto& self, auto&& use) {
        use(1, "id", self.id);
        use(2, "name", self.name);
        use(3, "url", self.url);
        use(4, "peer", self.peer);
        use(5, "learner", self.learner);
    }
};

struct StateReport {
    std::uint64_t cluster = 0, member = 0;  // etcd's ids.
    // The configuration at `settled`, in the order of the ids. It lacks `member` if that member was
    // added later.
    std::vector<ReportedMember> members = {};

    // stored <= applied <= settled. The first is the database's consistent index, and WalSummary
    // describes the others.
    std::uint64_t stored = 0, applied = 0, applied_term = 0, settled = 0;
    bool exact = false;                  // The database has the effect of no entry after `applied`.
    bool closed = false;                 // etcd has closed the WAL, as it does after SIGTERM.
    bool restored = false;               // No leader has been elected since a restore.
    std::uint64_t accounts_changed = 0;  // No password has changed after this entry.
    std::vector<etcd::database::EntryChecksum> opening = {};

    // The last write in the WAL that the database lacks; 0 if it lacks no write.
    std::uint64_t last_write = 0, last_write_term = 0;
    // The last of those writes that this member may have applied, and so acknowledged.
    std::uint64_t last_applicable = 0;
    std::string missing_writes = {};  // It describes those writes for a message.

    // These fields are set by the conversion.
    std::uint64_t revision = 0, fingerprint = 0;
    KeyChecksums checksums = {};  // A choice that an older release has stored has none.

    // Returns null if the member is not in the list.
    const ReportedMember* find(std::uint64_t id) const;
    // The members become the nodes 1, 2, … in their order. Returns 0 for any other id.
    NodeId node_of(std::uint64_t id) const;
    std::vector<raftbus::Member> nodes() const;
    // Returns the name of the cluster that begins with this state.
    std::string cluster_name() const;

    static void fields(auto& self, auto&& use) {
        use(1, "cluster", self.cluster);
        use(2, "member", self.member);
        use(3, "members", self.members);
        use(4, "stored", self.stored);
        use(5, "applied", self.applied);
        use(6, "applied_term", self.applied_term);
        use(7, "settled", self.settled);
        use(8, "exact", self.exact);
        use(9, "closed", self.closed);
        use(10, "restored", self.restored);
        use(11, "accounts_changed", self.accounts_changed);
        use(12, "opening", self.opening);
        use(13, "last_write", self.last_write);
        use(14, "last_write_term", self.last_write_term);
        use(15, "last_applicable", self.last_applicable);
        use(16, "missing_writes", self.missing_writes);
        use(17, "revision", self.revision);
        use(18, "fingerprint", self.fingerprint);
        use(19, "checksums", self.checksums);
    }
};

// A member's answer to kOriginQuestion. All fields are empty if its data does not come from etcd.
struct MemberOrigin {
    bool from_etcd = false;
    std::optional<StateReport> own = {};     // It is set once the conversion has ended.
    std::optional<StateReport> chosen = {};  // It is set once the member follows that state.

    std::string encode() const;
    // Accepts any bytes.
    static Result<MemberOrigin> decode(std::string_view bytes);
    static void fields(auto& self, auto&& use) {
        use(1, "from_etcd", self.from_etcd);
        use(2, "own", self.own);
        use(3, "chosen", self.chosen);
    }
};

// Reads the WAL and the members. Throws Failure{refused}.
StateReport read_state_report(const EtcdDirectory& directory, const EtcdDatabase& database);
// Returns the members after every change in the WAL. A running etcd may record only with its next
// write that the last change is committed.
std::vector<ReportedMember> read_latest_members(const EtcdDirectory& directory,
                                                const EtcdDatabase& database);

}  // namespace raftbus::etcd::takeover
