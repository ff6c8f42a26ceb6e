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

// Sends keys in chunks. Kubernetes stops reading at its limit, so the chunk with the last keys must
// have the header, `more` and `count`. It is therefore held back until those are known.
class ChunkSender {
public:
    explicit ChunkSender(Exchange& exchange)
        : exchange_(exchange),
          chunk_(exchange.translator().blocks()),
          memory_(exchange.translator().budget()) {}

    // Unless these are the `last` keys, all of them are sent at once.
    void add(std::span<const KeyView> keys, bool last) {
        while (!keys.empty()) {
            std::size_t count = 1;
            for (std::uint64_t bytes = bytes_of(keys[0]); count < keys.size(); ++count) {
                bytes += bytes_of(keys[count]);
                if (bytes > kChunkBytesMax) break;
            }
            chunk_.add(keys.first(count));
            keys = keys.subspan(count);
            if (!last || !keys.empty()) send({}, {});
        }
        memory_.set(chunk_.size());
    }

    void finish(const ResponseHeader& header, bool more, std::int64_t count) {
        send(protobuf::encode(RangeResponse{header}),
             protobuf::encode(RangeResponse{.more = more, .count = count}));
        exchange_.finish();
    }

private:
    // The fields of a RangeResponse in `before` and `after` surround the keys.
    void send(const std::string& before, std::string after) {
        std::string head(2 * std::size_t{protozero::max_varint_length}, '\0');
        protobuf::Filler out{head.data()};
        protobuf::write_head(out, kRangeResponseField, protozero::pbf_wire_type::length_delimited,
                             before.size() + chunk_.size() + after.size());
        head.resize(static_cast<std::size_t>(out.at - head.data()));
        exchange_.send_parts(chunk_.take(head + before, std::move(after)));
    }

    Exchange& exchange_;
    EncodedKeys chunk_;
    Charge memory_;
};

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
    const auto chunks = std::make_shared<ChunkSender>(exchange);
    const auto end = [&exchange, chunks, revision = request.revision](const RangeResponse& read) {
        chunks->add(views_of(read.kvs), /*last=*/true);
        chunks->finish(store_header(exchange, revision, read.header), read.more, read.count);
    };
    // etcd accepts a sort target without an order. Those keys are sorted in memory, as for Range.
    RangeHooks hooks{.pinned = request.revision <= 0};
    if (Selection(request).arrives_in_order())
        hooks.on_keys = std::bind_front(&ChunkSender::add, chunks);
    read_range(exchange, std::move(request), end, std::move(hooks));
}

}  // namespace raftbus::etcd
