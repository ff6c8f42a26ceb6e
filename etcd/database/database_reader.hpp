// SPDX-License-Identifier: MPL-2.0
// database_reader: reads etcd's database, from a snapshot or from member/snap/db.
//
// The reader accepts any bytes, and throws Malformed with the reason if they are not such a
// database. It holds everything in memory except the keys. Must not know: what becomes of the data.
#pragma once

#include <cstdint>
#include <functional>
#include <stdexcept>
#include <string_view>
#include <vector>

#include "etcd/database/bolt_reader.hpp"
#include "etcd/database/schema.hpp"

namespace raftbus::etcd::database {

// One version of a key. The views point into the record that it was decoded from.
struct KeyVersion {
    std::string_view key, value;
    std::uint64_t create_revision = 0, mod_revision = 0, version = 0;
    std::uint64_t lease = 0;  // 0: none
};
KeyVersion decode_key_version(std::string_view record);

// Everything in a database except its keys.
struct Summary {
    std::uint64_t consistent_index = 0;  // The last Raft entry that the database includes.
    std::uint64_t compacted = 0;         // The revision of the last compaction.
    std::vector<LeaseRecord> leases;     // In the order of their ids as unsigned numbers.
    AuthRecords auth;
    std::vector<MemberRecord> members;  // They can be wrong unless has_true_members().
    unsigned minor_version = 0;  // It is 5 for a cluster of etcd 3.5, and 0 if it is unknown.
    // The members for which the alarm CORRUPT is raised. The id is 0 if etcd could not tell.
    std::vector<std::uint64_t> corrupt_members = {};

    // Before 3.5, only changes of keys, users and roles advance the consistent index.
    bool has_exact_index() const { return minor_version >= 5; }
    // Before 3.6, etcd writes the bucket of the members, but takes its members from elsewhere.
    bool has_true_members() const { return minor_version >= 6; }
    // Returns null if the lease does not exist.
    const LeaseRecord* find_lease(std::uint64_t id) const;
};

// Receives the number of bytes that were read, and the number of all bytes.
using OnProgress = std::function<void(std::uint64_t done, std::uint64_t all)>;

// Verifies the hash at the end of a snapshot. Returns false if the file has no hash.
bool verify_hash(const File& file, const OnProgress& on_progress);

// A later release of etcd has written the database. The message is the storage version.
class UnknownStorageVersion : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};

class DatabaseReader {
public:
    // The file must outlive the reader. Throws Malformed or UnknownStorageVersion.
    explicit DatabaseReader(const File& file);

    const Summary& summary() const { return summary_; }
    std::uint64_t commit_id() const { return bolt_.commit_id(); }

    // Visits all changes that the database retains, the oldest first. `record` is empty for a
    // deletion, and is otherwise valid for decode_key_version(). Returns etcd's current revision.
    using Visit =
        std::function<void(std::string_view key, std::string_view record, std::uint64_t revision)>;
    std::uint64_t each_change(const Visit& visit, const OnProgress& on_progress);

private:
    void read_meta();
    void read_leases();
    void read_auth();
    void read_members();
    void read_alarms();

    BoltReader bolt_;
    Summary summary_;
};

}  // namespace raftbus::etcd::database
