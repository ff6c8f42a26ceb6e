// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/cluster/hashes.hpp"

#include <utility>

#include "base/crc32c.hpp"
#include "etcd/database/database_writer.hpp"
#include "etcd/services/cluster/guarded_status.hpp"
#include "etcd/services/keys.hpp"
#include "etcd/services/ranges.hpp"
#include "storage/kv/value_checksum.hpp"

namespace raftbus::etcd {
namespace {

// The response of Hash has only the first two fields.
struct HashResponse {
    ResponseHeader header = {};
    std::uint32_t hash = 0;
    std::int64_t compact_revision = 0;
    std::int64_t hash_revision = 0;
    static void fields(auto& self, auto&& use) {
        use(1, "header", self.header);
        use(2, "hash", self.hash);
        use(3, "compact_revision", self.compact_revision);
        use(4, "hash_revision", self.hash_revision);
    }
};

// Continues the hash with the key as a RangeResponse encodes it, although `key` has only the
// checksum of its value. Members of different releases compare their hashes, so the hashed bytes
// must not change. The caller lends the memory of `buffer`.
std::uint32_t add_to_hash(std::uint32_t hash, KeyView key, std::string& buffer) {
    constexpr std::uint32_t kKvsField = 2, kValueField = 5, kLeaseField = 6;
    constexpr auto kSized = protozero::pbf_wire_type::length_delimited;
    const ValueChecksum value = ValueChecksum::decode(std::exchange(key.value, {}));
    const std::size_t record_bytes = database::record_bytes(key, value.size);
    const std::int64_t lease = std::exchange(key.lease, 0);
    const auto write_up_to_value = [&](auto& out) {
        protobuf::write_head(out, kKvsField, kSized, record_bytes);
        protobuf::write_fields(out, key);
        if (value.size > 0) protobuf::write_head(out, kValueField, kSized, value.size);
    };
    protobuf::SizeCounter counter;
    write_up_to_value(counter);
    buffer.clear();
    protobuf::append(buffer, counter.size, write_up_to_value);
    hash = crc32c_combine(crc32c(buffer, hash), value.crc, value.size);
    if (lease == 0) return hash;
    buffer.clear();
    protobuf::append_field(buffer, kLeaseField, lease);
    return crc32c(buffer, hash);
}

void hash_keys(Exchange& exchange, std::int64_t revision, std::function<void(HashResponse)> then) {
    // The seed keeps the hash of an empty store from being 0, which would read as a missing field.
    const auto hash = std::make_shared<std::uint32_t>(crc32c("keys"));
    const auto add = [hash](const std::vector<KeyView>& keys, bool /*last*/) {
        std::string buffer;
        for (const KeyView& key : keys) *hash = add_to_hash(*hash, key, buffer);
    };
    const auto end = [&exchange, revision, hash,
                      then = std::move(then)](const RangeResponse& read) {
        then({.header = store_header(exchange, revision, read.header),
              .hash = *hash,
              .hash_revision = read.header.revision});
    };
    const Bytes zero(1, '\0');
    read_range(exchange,
               {.key = zero, .range_end = zero, .revision = revision, .serializable = true}, end,
               {.on_keys = add, .checksums = true});
}

}  // namespace

void serve_hash_kv(Exchange& exchange, const HashKvRequest& request) {
    with_guarded_status(exchange, Audience::root, [&exchange, request](const ValueView& status) {
        // etcd reports -1 before its first compaction.
        const std::int64_t first = signed_in(status[Field::history_first]);
        hash_keys(exchange, request.revision, [&exchange, first](HashResponse response) {
            response.compact_revision = first > 0 ? first : -1;
            exchange.reply(response);
        });
    });
}

void serve_hash(Exchange& exchange, const Empty&) {
    with_guarded_status(exchange, Audience::root, [&exchange](const ValueView&) {
        hash_keys(exchange, 0, [&exchange](const HashResponse& response) {
            exchange.reply(HashResponse{response.header, response.hash});
        });
    });
}

}  // namespace raftbus::etcd
