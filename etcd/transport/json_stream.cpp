// SPDX-License-Identifier: MPL-2.0
// json_stream: etcd's JSON gateway and the pages on a stream of HTTP/2.
#include <absl/strings/match.h>

#include "etcd/translator/failures.hpp"
#include "etcd/transport/http2_stream.hpp"
#include "etcd/transport/json_call.hpp"

namespace raftbus::etcd {
namespace {

// Carries one JsonCall. The incomplete object of its request counts against the port's budget.
class JsonStream final : public Http2Stream, private HttpReply {
public:
    JsonStream(Http2Connection& connection, std::int32_t id)
        : Http2Stream(connection, id),
          input_bytes_(translator().budget()),
          call_(context(), *this) {}

    void begin(const net::HttpHead& head) override {
        wants_only_head_ = head.method == "HEAD";
        awaits_invitation_ =
            absl::EqualsIgnoreCase(std::string(head.header("expect")), "100-continue");
        call_.on_head(head);
        // No request has arrived yet, so the call has had no effect.
        if (!call_.streams() && is_congested()) call_.fail(too_many_requests());
    }

private:
    // ---- the request

    void on_data(std::string_view bytes) override {
        call_.on_body(bytes);
        input_bytes_.set(call_.buffered_bytes());
    }
    void on_data_end() override {
        received_ = true;
        call_.on_end();
        input_bytes_.set(0);
    }
    void on_sent() override { call_.on_sent(); }
    void abandon() override { call_.abandon(); }
    bool awaits_input() const override { return !received_ && !call_.may_pause(); }

    // ---- the response

    void invite_body() override {
        if (!awaits_invitation_) return;
        const nghttp2_nv status = header_field(":status", "100");
        nghttp2_submit_headers(http2(), NGHTTP2_FLAG_NONE, id(), nullptr, &status, 1, nullptr);
    }
    void count_in(Pool pool) override { pool_ = pool; }
    void send_whole(int status, std::string_view content_type, std::string body) override {
        const std::string code = std::to_string(status), length = std::to_string(body.size());
        const std::array fields{header_field(":status", code),
                                header_field("content-type", content_type),
                                header_field("content-length", length)};
        if (wants_only_head_ || body.empty()) return send_only_head(fields);
        send_head(fields);
        send_body(std::move(body));
        end_output();
    }
    void begin_body(std::string_view content_type) override {
        send_head(
            std::array{header_field(":status", "200"), header_field("content-type", content_type)});
    }
    void send_body(std::string piece) override { send_data(std::move(piece), pool_); }
    void end_body() override { end_output(); }
    void break_off() override { reset(NGHTTP2_INTERNAL_ERROR); }
    std::uint64_t waiting_bytes() const override { return queued_bytes(); }

    bool wants_only_head_ = false, awaits_invitation_ = false;
    bool received_ = false;  // The request has ended.
    Pool pool_ = Pool::calls;
    Charge input_bytes_;
    JsonCall call_;
};

}  // namespace

std::unique_ptr<Http2Stream> make_json_stream(Http2Connection& connection, std::int32_t id) {
    return std::make_unique<JsonStream>(connection, id);
}

}  // namespace raftbus::etcd
