// SPDX-License-Identifier: MPL-2.0
// wal_reader: finds the writes that etcd's WAL has and its database lacks.
//
// etcd acknowledges a write once it is in the WAL, and commits it to the database later. The commit
// index in the WAL is not synced, so every entry counts, whether it is known as committed or not.
// The reader accepts any bytes, and throws Malformed. Must not know: what a write changes.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "etcd/database/database_reader.hpp"
#include "etcd/database/file.hpp"

namespace raftbus::etcd::database {

struct MissingWrite {
    std::uint64_t index = 0;  // The index of its Raft entry.
    std::string_view kind;    // For a message: "a put".
};

class WalReader {
public:
    // The summary of the database must outlive the reader.
    explicit WalReader(const Summary& database) : database_(database) {}

    // Reads the next file. Only the `last` file may end with an incomplete record.
    void read(const File& file, bool last) { read_records(file, last, /*only_owner=*/false); }
    // Reads only the start of a file, which is enough for the next two methods.
    void read_owner(const File& file) { read_records(file, /*last=*/false, /*only_owner=*/true); }

    // These two methods return the ids of the WAL's owner; 0 before the first file.
    std::uint64_t cluster() const { return cluster_; }
    std::uint64_t member() const { return member_; }
    // Returns the writes in the order of their entries.
    const std::vector<MissingWrite>& missing() const { return missing_; }

private:
    void read_records(const File& file, bool last, bool only_owner);
    bool take_record(std::string_view bytes);
    void take_entry(std::string_view bytes);
    std::string_view missing_request(std::string_view request) const;
    std::string_view missing_member_change(std::string_view change) const;

    const Summary& database_;
    std::uint32_t crc_ = 0;  // The checksum of the data of all earlier records.
    std::uint64_t cluster_ = 0, member_ = 0;
    std::vector<MissingWrite> missing_;
};

}  // namespace raftbus::etcd::database
