// SPDX-License-Identifier: MPL-2.0
// etcd_files: etcd's database and WAL in memory, for the tests of their readers.
#pragma once

#include <protozero/pbf_writer.hpp>
#include <string>
#include <vector>

#include "base/crc32c.hpp"
#include "etcd/database/bolt_format.hpp"
#include "etcd/database/database_writer.hpp"
#include "etcd/database/file.hpp"

namespace raftbus::etcd_samples {

class MemoryFile final : public etcd::database::File {
public:
    explicit MemoryFile(std::string bytes) : bytes_(std::move(bytes)) {}
    std::uint64_t size() const override { return bytes_.size(); }
    std::string read(std::uint64_t offset, std::size_t count) const override {
        CHECK(offset <= size() && count <= size() - offset, "a reader stays within the file");
        return bytes_.substr(offset, count);
    }
    void fill_with_zeros() { bytes_.assign(bytes_.size(), '\0'); }

private:
    std::string bytes_;
};

inline std::string etcd_database(std::uint64_t revision, const std::vector<etcd::KeyValue>& keys,
                                 const std::vector<etcd::database::LeaseRecord>& leases = {},
                                 const etcd::database::AuthRecords& auth = {}) {
    etcd::database::DatabaseWriter writer(revision);
    for (const auto& [key, created, changed, version, value, lease] : keys)
        writer.add_key({key, created, changed, version, value, lease});
    for (const etcd::database::LeaseRecord& lease : leases) writer.add_lease(lease);
    const std::string head = etcd::database::BoltWriter::head(writer.finish(auth));
    return head + writer.take();
}

// Returns a protocol buffer with one field.
inline std::string proto_field(std::uint32_t number, const std::string& bytes) {
    std::string message;
    protozero::pbf_writer(message).add_bytes(number, bytes);
    return message;
}
inline std::string proto_field(std::uint32_t number, std::uint64_t value) {
    std::string message;
    protozero::pbf_writer(message).add_uint64(number, value);
    return message;
}

// Returns a ConfChange. The types are 0 for a voter, 1 for a removal, 2 for an update, and 3 for a
// learner.
inline std::string member_change(std::uint64_t type, std::uint64_t id, const std::string& json) {
    return proto_field(2, type) + proto_field(3, id) + proto_field(4, json);
}

// Returns the content of a .snap file, whose v2 store has member 7 and has removed member 5.
inline std::string raft_snapshot(const std::string& conf_state) {
    const std::string store = R"({"Root":{"Children":{"0":{"Children":{
        "removed_members":{"Children":{"5":{}}},
        "members":{"Children":{"7":{"Children":{
            "raftAttributes":{"Value":"{\"peerURLs\":[\"http://a:1\"],\"isLearner\":true}"}}}}}}}}}})";
    const std::string data = proto_field(1, store) + proto_field(2, proto_field(1, conf_state));
    return proto_field(1, crc32c(data)) + proto_field(2, data);
}

// Writes one file of a WAL, for member 7 of cluster 9.
class WalWriter {
public:
    WalWriter() { record(4, "").record(1, proto_field(1, 7) + proto_field(2, 9)); }

    WalWriter& record(std::uint64_t type, const std::string& data) {
        crc_ = crc32c(data, crc_);
        const std::string record =
            proto_field(1, type) + proto_field(2, crc_) + proto_field(3, data);
        const std::uint64_t padding = -record.size() % 8;
        std::string frame(8, '\0');
        etcd::database::put_number(frame.data(),
                                   record.size() | (padding ? (0x80 | padding) << 56 : 0));
        bytes += frame + record + std::string(padding, '\0');
        return *this;
    }
    WalWriter& entry(std::uint64_t index, const std::string& request, std::uint64_t type = 0) {
        return record(2, proto_field(1, type) + proto_field(3, index) + proto_field(4, request));
    }
    WalWriter& commit(std::uint64_t index) { return record(3, proto_field(3, index)); }

    std::string bytes;

private:
    std::uint32_t crc_ = 0;
};

}  // namespace raftbus::etcd_samples
