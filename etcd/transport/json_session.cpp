// SPDX-License-Identifier: MPL-2.0
// json_session: etcd's JSON gateway over HTTP/1.1. A stream's responses are chunks, each with one
// object and a newline. Requests are served one after the other.
#include <absl/strings/match.h>
#include <fmt/format.h>

#include "etcd/translator/exchange.hpp"
#include "etcd/translator/failures.hpp"
#include "etcd/translator/methods.hpp"
#include "etcd/transport/json_splitter.hpp"
#include "etcd/transport/session.hpp"
#include "net/http_session.hpp"

namespace raftbus::etcd {
namespace {

constexpr std::string_view kJsonHeaders = "Content-Type: application/json\r\n";

int http_status_of(Code code) {
    switch (code) {
        case Code::ok:
            return 200;
        case Code::invalid_argument:
        case Code::out_of_range:
            return 400;
        case Code::not_found:
            return 404;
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
class JsonSession final : public net::HttpSession, private Responder {
public:
    explicit JsonSession(SessionContext context)
        : HttpSession(context.on_output, kStallMax),
          context_(std::move(context)),
          charge_(context_.translator.budget()) {}
    JsonSession(JsonSession&&) = delete;
    ~JsonSession() override {
        if (call_.exchange) call_.exchange->abandon();
    }

private:
    struct Call {
        // It is null if the request was refused at its headers.
        std::shared_ptr<Exchange> exchange;
        bool streams = false, has_object = false;
        std::optional<std::string> response;  // The message of a call that does not stream.
    };

    // ---- the request

    void on_head(const net::HttpHead& head) override {
        const Method* method = find_json_method(head.path());
        const bool is_page = method && method->grpc_name.empty();
        // Any web page could otherwise make its visitor's browser write to a port on loopback.
        if (head.find("origin") != nullptr)
            return fail(own_error(Code::permission_denied, "requests from web pages are refused"));
        if (!method) {
            RpcStatus unknown = unimplemented(head.target);
            if (!head.path().starts_with("/v3")) unknown.code = Code::not_found;
            return fail(unknown);
        }
        if (is_page ? head.method != "GET" && head.method != "HEAD" : head.method != "POST")
            return fail(own_error(Code::unimplemented, is_page ? "this path takes only GET"
                                                               : "this path takes only POST"));
        accept_body();
        call_.streams = method->streams();
        const std::string* const leader = head.find("grpc-metadata-hasleader");
        const bool needs_leader = leader != nullptr && absl::EqualsIgnoreCase(*leader, "true");
        call_.exchange = context_.translator.begin(
            {method, Format::json, context_.route, {}, needs_leader}, *this);
    }

    void on_body(std::string_view bytes) override {
        while (!answered() && objects_.consume(bytes)) pass_object();
        if (objects_.text().size() > 2 * kMessageBytesMax) fail(request_too_large());
        if (!objects_.text().empty() && context_.translator.budget().exhausted())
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
    void on_buffered() override { charge_.set(buffered_bytes() + objects_.text().size()); }
    void on_sent() override {
        if (call_.exchange) call_.exchange->on_sent();
    }
    void on_served() override {
        call_ = {};
        objects_.clear();
    }

    // ---- the response

    bool is_open() const { return call_.exchange && call_.exchange->open(); }

    void fail(const RpcStatus& status) {
        if (is_open())
            call_.exchange->finish(status);
        else if (!answered())
            finish(status);
    }

    void send(std::string message) override {
        if (!call_.streams) {
            call_.response = std::move(message);
            return;
        }
        if (!sends_chunks()) begin_chunks(http_status_of(Code::ok), kJsonHeaders);
        send_chunk(R"({"result":)" + message + "}\n");
    }
    void finish(const RpcStatus& status) override {
        if (sends_chunks()) {
            if (status.code != Code::ok) send_chunk(stream_error_body(status) + '\n');
            return end_chunks();
        }
        std::optional<std::string> response = std::exchange(call_.response, std::nullopt);
        respond(http_status_of(status.code), kJsonHeaders,
                response ? *std::move(response) : error_body(status));
    }
    std::uint64_t unsent() const override { return unsent_bytes(); }
    std::uint64_t connection_unsent() const override { return unsent_bytes(); }

    SessionContext context_;
    JsonSplitter objects_;
    Charge charge_;
    Call call_;
};

}  // namespace

std::unique_ptr<Session> make_json_session(SessionContext context) {
    return std::make_unique<JsonSession>(std::move(context));
}

}  // namespace raftbus::etcd
