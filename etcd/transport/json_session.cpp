// SPDX-License-Identifier: MPL-2.0
// json_session: etcd's JSON gateway over HTTP/1.1. A stream's responses are chunks, each with one
// object and a newline. Requests are served one after the other.
#include <absl/strings/match.h>
#include <fmt/format.h>

#include "base/net/http_session.hpp"
#include "etcd/translator/exchange.hpp"
#include "etcd/translator/failures.hpp"
#include "etcd/translator/methods.hpp"
#include "etcd/transport/json_splitter.hpp"
#include "etcd/transport/session.hpp"

namespace raftbus::etcd {
namespace {

constexpr std::string_view kJsonHeaders = "Content-Type: application/json\r\n",
                           kTextHeaders = "Content-Type: text/plain; charset=utf-8\r\n";

int http_status_of(Code code) {
    switch (code) {
        case Code::ok:
            return 200;
        case Code::invalid_argument:
        case Code::out_of_range:
            return 400;
        case Code::not_found:
            return 404;
        case Code::unauthenticated:
            return 401;
        case Code::permission_denied:
            return 403;
        case Code::resource_exhausted:
            return 429;
        case Code::failed_precondition:
            return 412;
        case Code::unimplemented:
            return 501;
        case Code::unavailable:
            return 503;
        case Code::deadline_exceeded:
            return 504;
        case Code::cancelled:
        case Code::unknown:
        case Code::internal:
            break;
    }
    return 500;
}

// Some clients read `error`, and others `message`.
std::string error_body(const RpcStatus& status) {
    return fmt::format(R"({{"error":{0},"code":{1},"message":{0}}})", json::quoted(status.message),
                       int(status.code));
}

std::string stream_error_body(const RpcStatus& status) {
    const int http = http_status_of(status.code);
    return fmt::format(
        R"({{"error":{{"grpc_code":{0},"code":{0},"http_code":{1},"message":{2},"http_status":"{3}"}}}})",
        int(status.code), http, json::quoted(status.message), net::http_reason(http));
}

// Turns each HTTP request into one call. The session's buffers count against the port's budget.
class JsonSession final : public net::HttpSession, private Responder, private Peer {
public:
    explicit JsonSession(SessionContext context)
        : HttpSession(context.on_output, kStallMax),
          context_(std::move(context)),
          input_bytes_(context_.translator.budget()),
          output_bytes_(context_.translator.budget()) {
        context_.translator.attach(*this);
    }
    JsonSession(JsonSession&&) = delete;
    ~JsonSession() override {
        context_.translator.detach(*this);
        if (call_.exchange) call_.exchange->abandon();
    }

private:
    struct Call {
        // It is null if the request was refused at its headers.
        std::shared_ptr<Exchange> exchange;
        const Method* method = nullptr;
        bool streams = false, has_object = false;
        std::optional<std::string> response;  // The message of a call that does not stream.
    };

    // ---- the request

    void on_head(const net::HttpHead& head) override {
        context_.route.name_once(head.header("user-agent"));
        const Method* method = find_json_method(head.path());
        const bool is_page = method && method->is_page();
        if (!context_.translator.serves()) close_after_response();
        // Any web page could otherwise make its visitor's browser write to a port on loopback.
        if (head.find("origin") != nullptr)
            return fail(own_error(Code::permission_denied, "requests from web pages are refused"),
                        head.path());
        if (context_.only_pages && !is_page)
            return fail(
                own_error(Code::not_found, "this URL serves only probes and /metrics as HTTP/1.1"),
                head.path());
        if (!method) {
            RpcStatus unknown = unimplemented(head.target);
            if (!head.path().starts_with("/v3")) unknown.code = Code::not_found;
            return fail(unknown, head.path());
        }
        if (is_page ? head.method != "GET" && head.method != "HEAD" : head.method != "POST")
            return fail(own_error(Code::unimplemented, is_page ? "this path takes only GET"
                                                               : "this path takes only POST"),
                        head.path());
        accept_body();
        call_.method = method;
        call_.streams = method->streams();
        const std::string* const leader = head.find("grpc-metadata-hasleader");
        const bool needs_leader = leader != nullptr && absl::EqualsIgnoreCase(*leader, "true");
        call_.exchange = context_.translator.begin(
            {method, Format::json, context_.route, timeout_from(head.header("grpc-timeout")),
             needs_leader, std::string(is_page ? head.query() : ""),
             token_from(head.header(head.find("authorization") ? "authorization"
                                                               : "grpc-metadata-token"))},
            *this);
    }

    void on_body(std::string_view bytes) override {
        while (!answered() && objects_.consume(bytes)) pass_object();
        if (objects_.text().size() > 2 * message_bytes_max(context_.translator))
            fail(request_too_large());
        if (!objects_.text().empty() &&
            !context_.translator.budget().admits(objects_.text().size()))
            fail(too_many_requests());
        if (answered()) objects_.clear();
    }
    void pass_object() {
        call_.has_object = true;
        call_.exchange->receive(objects_.text());
        objects_.clear();
    }

    void on_end() override {
        if (!objects_.text().empty()) pass_object();
        if (!call_.has_object) call_.exchange->receive("{}");
        call_.exchange->end_requests();
    }

    void on_malformed(std::string_view reason) override {
        fail(own_error(Code::invalid_argument,
                       fmt::format("the request is neither gRPC nor valid HTTP/1.1: {}", reason)));
    }

    // A client may keep the body of a stream's request open without sending anything.
    bool may_pause() const override {
        return is_open() && call_.streams && objects_.text().empty();
    }
    void on_buffered() override {
        input_bytes_.set(buffered_bytes() - unsent_bytes() + objects_.text().size());
        output_bytes_.set(unsent_bytes());
    }
    void on_unread(Duration stalled) override {
        if (stalled < kScarceStallMax || !context_.translator.budget().full(output_bytes_.pool()))
            return;
        if (call_.exchange) call_.exchange->abandon();
        abort();
    }
    void on_service_ended() override { close_when_idle(); }
    void on_sent() override {
        if (call_.exchange) call_.exchange->on_sent();
    }
    void on_served() override {
        call_ = {};
        objects_.clear();
    }

    // ---- the response

    bool is_open() const { return call_.exchange && call_.exchange->open(); }

    void fail(const RpcStatus& status, std::string_view path = {}) {
        if (is_open()) return call_.exchange->finish(status);
        if (answered()) return;
        context_.translator.native().trace_failure(context_.route, path, status);
        finish(status);
    }

    void send(std::string message) override {
        output_bytes_.move_to(pool_of_response(*call_.method, message.size()));
        if (!call_.streams) {
            call_.response = std::move(message);
            return;
        }
        if (!sends_chunks()) begin_chunks(http_status_of(Code::ok), kJsonHeaders);
        send_chunk(R"({"result":)" + message + "}\n");
    }
    void send_part(std::string part, std::uint64_t message_bytes) override {
        output_bytes_.move_to(pool_of_response(*call_.method, message_bytes));
        if (!sends_chunks()) begin_chunks(http_status_of(Code::ok), kJsonHeaders);
        if (!part.empty()) send_chunk(part);
    }
    void finish(const RpcStatus& status) override {
        // Only a broken connection tells the client that a message is incomplete.
        if (sends_chunks() && !call_.streams && status.code != Code::ok) return abort();
        if (sends_chunks()) {
            if (status.code != Code::ok) send_chunk(stream_error_body(status) + '\n');
            return end_chunks();
        }
        std::optional<std::string> response = std::exchange(call_.response, std::nullopt);
        const bool is_text = response && call_.method->purpose == Purpose::text_report;
        respond(http_status_of(status.code), is_text ? kTextHeaders : kJsonHeaders,
                response ? *std::move(response) : error_body(status));
    }
    std::uint64_t unsent() const override { return unsent_bytes(); }

    SessionContext context_;
    JsonSplitter objects_;
    Charge input_bytes_, output_bytes_;
    Call call_;
};

}  // namespace

std::unique_ptr<Session> make_json_session(SessionContext context) {
    return std::make_unique<JsonSession>(std::move(context));
}

}  // namespace raftbus::etcd
