// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/cluster/hashes.hpp"

#include "base/crc32c.hpp"
#include "etcd/services/cluster/guarded_status.hpp"
#include "etcd/services/keys.hpp"
#include "etcd/services/ranges.hpp"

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

// Concatenated chunks are the same bytes wherever the pages end. Members of different releases
// compare their hashes, so the hashed bytes must not change.
void hash_keys(Exchange& exchange, std::int64_t revision, std::function<void(HashResponse)> then) {
    // The seed keeps the hash of an empty store from being 0, which would read as a missing field.
    const auto hash = std::make_shared<std::uint32_t>(crc32c("keys"));
    // A small buffer stays in the CPU's cache, unlike the encoding of a whole page.
    const auto add = [hash](const std::vector<KeyView>& keys, bool /*last*/) {
        constexpr std::uint32_t kKvsField = 2;
        constexpr std::size_t kBufferBytes = 16 << 10;
        std::string buffer;
        for (const KeyView& key : keys) {
            protobuf::append_field(buffer, kKvsField, key, /*present=*/true);
            if (buffer.size() < kBufferBytes && &key != &keys.back()) continue;
            *hash = crc32c(buffer, *hash);
            buffer.clear();
        }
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
               {.on_keys = add});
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
