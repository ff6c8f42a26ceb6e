// SPDX-License-Identifier: MPL-2.0
// http1_session: etcd's JSON gateway and the pages over HTTP/1.1.
#include <fmt/format.h>

#include "base/net/http_session.hpp"
#include "etcd/translator/failures.hpp"
#include "etcd/transport/json_call.hpp"

namespace raftbus::etcd {
namespace {

std::string content_type_line(std::string_view type) {
    return fmt::format("Content-Type: {}\r\n", type);
}

// Serves one request after the other. The session's buffers count against the port's budget.
class Http1Session final : public net::HttpSession, private HttpReply, private Peer {
public:
    explicit Http1Session(SessionContext context)
        : HttpSession(context.on_output, kStallMax),
          context_(std::move(context)),
          input_bytes_(context_.translator.budget()),
          output_bytes_(context_.translator.budget()) {
        context_.translator.attach(*this);
    }
    Http1Session(Http1Session&&) = delete;
    ~Http1Session() override { context_.translator.detach(*this); }

private:
    // ---- the request

    void on_head(const net::HttpHead& head) override {
        if (!context_.translator.serves()) close_after_response();
        call_->on_head(head);
    }
    void on_body(std::string_view bytes) override { call_->on_body(bytes); }
    void on_end() override { call_->on_end(); }
    void on_malformed(std::string_view reason) override {
        call_->fail(
            own_error(Code::invalid_argument,
                      fmt::format("the request is neither gRPC nor valid HTTP/1.1: {}", reason)));
    }

    bool may_pause() const override { return call_->may_pause(); }
    void on_buffered() override {
        input_bytes_.set(buffered_bytes() - unsent_bytes() + call_->buffered_bytes());
        output_bytes_.set(unsent_bytes());
    }
    void on_unread(Duration stalled) override {
        if (stalled < kScarceStallMax || !context_.translator.budget().full(output_bytes_.pool()))
            return;
        call_->abandon();
        abort();
    }
    void on_service_ended() override { close_when_idle(); }
    void on_sent() override { call_->on_sent(); }
    void on_served() override { call_ = new_call(); }
    std::unique_ptr<JsonCall> new_call() {
        HttpReply& reply = *this;
        return std::make_unique<JsonCall>(context_, reply);
    }

    // ---- the response

    void invite_body() override { accept_body(); }
    void count_in(Pool pool) override { output_bytes_.move_to(pool); }
    void send_whole(int status, std::string_view content_type, std::string body) override {
        respond(status, content_type_line(content_type), std::move(body));
    }
    void begin_body(std::string_view content_type) override {
        begin_chunks(200, content_type_line(content_type));
    }
    void send_body(std::string piece) override { send_chunk(piece); }
    void end_body() override { end_chunks(); }
    void break_off() override { abort(); }
    std::uint64_t waiting_bytes() const override { return unsent_bytes(); }

    SessionContext context_;
    Charge input_bytes_, output_bytes_;
    std::unique_ptr<JsonCall> call_ = new_call();  // It is never null.
};

}  // namespace

std::unique_ptr<Session> make_http1_session(SessionContext context) {
    return std::make_unique<Http1Session>(std::move(context));
}

}  // namespace raftbus::etcd
