// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/range_stream.hpp"

#include "etcd/services/keys.hpp"
#include "etcd/services/ranges.hpp"
#include "etcd/services/selection.hpp"
#include "etcd/translator/failures.hpp"

namespace raftbus::etcd {
namespace {

// Only a chunk with a single key is larger. By default, gRPC's clients accept messages of 4 MiB.
constexpr std::uint64_t kChunkBytesMax = 1 << 20;

constexpr std::uint32_t kRangeResponseField = 1;

struct RangeStreamResponse {
    RangeChunk range_response = {};
    static void fields(auto& self, auto&& use) {
        use(kRangeResponseField, "range_response", self.range_response);
    }
};

void send_chunk(Exchange& exchange, std::span<const KeyView> keys) {
    EncodedKeys chunk(exchange.translator().blocks());
    chunk.add(keys);
    std::string head(2 * std::size_t{protozero::max_varint_length}, '\0');
    protobuf::Filler out{head.data()};
    protobuf::write_head(out, kRangeResponseField, protozero::pbf_wire_type::length_delimited,
                         chunk.size());
    head.resize(static_cast<std::size_t>(out.at - head.data()));
    exchange.send_parts(chunk.take(std::move(head)));
}

void send_chunks(Exchange& exchange, std::span<const KeyView> keys) {
    while (!keys.empty()) {
        std::size_t count = 1;
        for (std::uint64_t bytes = bytes_of(keys[0]); count < keys.size(); ++count) {
            bytes += bytes_of(keys[count]);
            if (bytes > kChunkBytesMax) break;
        }
        send_chunk(exchange, keys.first(count));
        keys = keys.subspan(count);
    }
}

std::vector<KeyView> views_of(const std::vector<KeyValue>& keys) {
    std::vector<KeyView> views;
    views.reserve(keys.size());
    for (const KeyValue& key : keys)
        views.push_back(
            {key.key, key.create_revision, key.mod_revision, key.version, key.value, key.lease});
    return views;
}

// A client that gets Unimplemented falls back to Range.
std::optional<RpcStatus> fault_in_streamed(const RangeRequest& request) {
    if (request.key.empty()) return key_not_provided();
    if (request.sort_order == SortOrder::descend ||
        (request.sort_order == SortOrder::ascend && request.sort_target != SortTarget::key))
        return RpcStatus{Code::unimplemented, "RangeStream does not support custom sort orders"};
    if (Selection(request).has_filters())
        return RpcStatus{Code::unimplemented, "RangeStream does not support revision filters"};
    return std::nullopt;
}

}  // namespace

void serve_range_stream(Exchange& exchange, RangeRequest request) {
    if (const auto fault = fault_in_streamed(request)) return exchange.finish(*fault);
    const auto end = [&exchange, revision = request.revision](const RangeResponse& read) {
        send_chunks(exchange, views_of(read.kvs));
        exchange.reply(RangeStreamResponse{{.header = store_header(exchange, revision, read.header),
                                            .more = read.more,
                                            .count = read.count}});
    };
    // etcd accepts a sort target without an order. Those keys are sorted in memory, as for Range.
    RangeHooks hooks{.pinned = request.revision <= 0};
    if (Selection(request).arrives_in_order())
        hooks.on_keys = std::bind_front(send_chunks, std::ref(exchange));
    read_range(exchange, std::move(request), end, std::move(hooks));
}

}  // namespace raftbus::etcd
