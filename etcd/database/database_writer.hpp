// SPDX-License-Identifier: MPL-2.0
// database_writer: writes etcd's database as a stream: the keys, then the leases, then the rest.
//
// The database holds the keys of one revision, and is compacted at the next one (format.md). As
// with BoltWriter, the start of the file is known only at its end. Must not know: where the data
// comes from.
#pragma once

#include <cstdint>
#include <string>

#include "etcd/database/bolt_writer.hpp"
#include "etcd/database/schema.hpp"

namespace raftbus::etcd::database {

// Returns the size of the key's record with a value of that size. The key's own value is empty.
std::size_t record_bytes(const KeyView& key, std::size_t value_bytes);

class DatabaseWriter {
public:
    // No key is newer than `revision`.
    explicit DatabaseWriter(std::uint64_t revision, WriterMode mode = WriterMode::write);

    // Each key is added once, in the order of `mod_revision`, and before the first lease.
    void add_key(const KeyView& key);
    // In the mode `measure`, this method may replace add_key().
    void measure_key(std::int64_t mod_revision, std::size_t record_bytes);
    // The ids ascend as unsigned numbers.
    void add_lease(const LeaseRecord& lease);
    BoltLayout finish(AuthRecords auth);
    // Returns the bytes that were finished since the last call. They follow BoltWriter::head().
    std::string take(std::string spare = {}) { return bolt_.take(std::move(spare)); }
    std::size_t finished_bytes() const { return bolt_.finished_bytes(); }

private:
    std::string name_of_change(std::uint64_t revision);
    void end_keys();
    void write_auth(AuthRecords auth);
    void write_meta();

    const std::uint64_t revision_;
    std::uint64_t last_revision_ = 0;  // The revision of the last record.
    std::uint64_t keys_ = 0;
    bool keys_ended_ = false;
    BoltWriter bolt_;
};

}  // namespace raftbus::etcd::database
