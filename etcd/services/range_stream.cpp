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

struct RangeStreamResponse {
    RangeChunk range_response = {};
    static void fields(auto& self, auto&& use) { use(1, "range_response", self.range_response); }
};

template <class String>
void send_chunks(Exchange& exchange, const std::vector<BasicKeyValue<String>>& keys) {
    RangeStreamResponse response;
    std::vector<KeyView>& chunk = response.range_response.kvs;
    std::uint64_t bytes = 0;
    for (const BasicKeyValue<String>& key : keys) {
        if (!chunk.empty() && bytes + bytes_of(key) > kChunkBytesMax) {
            exchange.send(response);
            chunk.clear();
            bytes = 0;
        }
        chunk.push_back(
            {key.key, key.create_revision, key.mod_revision, key.version, key.value, key.lease});
        bytes += bytes_of(key);
    }
    if (!chunk.empty()) exchange.send(response);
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
        send_chunks(exchange, read.kvs);
        exchange.reply(RangeStreamResponse{{.header = store_header(exchange, revision, read.header),
                                            .more = read.more,
                                            .count = read.count}});
    };
    // etcd accepts a sort target without an order. Those keys are sorted in memory, as for Range.
    RangeHooks hooks;
    if (Selection(request).arrives_in_order())
        hooks.on_keys = std::bind_front(send_chunks<std::string_view>, std::ref(exchange));
    read_range(exchange, std::move(request), end, std::move(hooks));
}

}  // namespace raftbus::etcd
