// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/long_range.hpp"

#include <fmt/format.h>

#include "etcd/services/ranges.hpp"

namespace raftbus::etcd {
namespace {

constexpr std::uint64_t kGrpcMessageBytesMax = INT32_MAX;

// The functions that wait for its reads keep a response alive. In protobuf, the concatenation of
// messages is one message with all their fields.
class LongRange : public std::enable_shared_from_this<LongRange> {
public:
    LongRange(Exchange& exchange, RangeRequest request, const ResponseHeader& header)
        : exchange_(exchange), request_(std::move(request)), header_(header) {}

    void measure() {
        exchange_.leave_lists();
        const auto self = shared_from_this();
        const auto add = [self](const std::vector<KeyView>& keys, bool /*last*/) {
            self->bytes_ +=
                self->is_json() ? self->json_of(keys).size() : EncodedKeys::size_of(keys);
            if (self->bytes_ > kGrpcMessageBytesMax) self->refuse();
        };
        read_range(exchange_, request_, std::bind_front(&LongRange::send, self),
                   {.on_keys = add, .pinned = true});
    }

private:
    void refuse() {
        exchange_.finish(
            own_error(Code::resource_exhausted,
                      "the range has more than 2 GiB: read it in pages with a lower limit"));
    }

    void send(const RangeResponse& measured) {
        std::string head = encode_head(), tail = encode_tail(measured);
        bytes_ += head.size() + tail.size();
        if (bytes_ > kGrpcMessageBytesMax) return refuse();
        has_keys_ = false;
        exchange_.send_part(std::move(head), bytes_);
        const auto self = shared_from_this();
        const auto end = [self, tail](const RangeResponse&) {
            self->exchange_.send_part(tail, self->bytes_);
            self->exchange_.finish();
        };
        read_range(exchange_, request_, end,
                   {.on_keys = std::bind_front(&LongRange::send_keys, self), .pinned = true});
    }

    void send_keys(const std::vector<KeyView>& keys, bool /*last*/) {
        if (is_json()) return exchange_.send_part(json_of(keys), bytes_);
        EncodedKeys encoded(exchange_.translator().blocks());
        encoded.add(keys);
        for (std::string& block : encoded.take()) exchange_.send_part(std::move(block), bytes_);
    }

    bool is_json() const { return exchange_.call().format == Format::json; }

    std::string encode_head() const {
        if (!is_json()) return protobuf::encode(RangeResponse{header_});
        return fmt::format(R"({{"header":{},"kvs":[)", json::encode(header_));
    }
    std::string json_of(const std::vector<KeyView>& keys) {
        std::string text;
        for (const KeyView& key : keys) {
            if (std::exchange(has_keys_, true)) text += ',';
            json::write(text, key);
        }
        return text;
    }
    std::string encode_tail(const RangeResponse& read) const {
        if (!is_json())
            return protobuf::encode(RangeResponse{.more = read.more, .count = read.count});
        return fmt::format(R"(],{}"count":"{}"}})", read.more ? R"("more":true,)" : "", read.count);
    }

    Exchange& exchange_;
    const RangeRequest request_;
    const ResponseHeader header_;
    std::uint64_t bytes_ = 0;  // The size of the message, as far as it is measured.
    bool has_keys_ = false;    // This pass has encoded a key.
};

}  // namespace

void send_long_range(Exchange& exchange, RangeRequest request, const ResponseHeader& header) {
    std::make_shared<LongRange>(exchange, std::move(request), header)->measure();
}

}  // namespace raftbus::etcd
