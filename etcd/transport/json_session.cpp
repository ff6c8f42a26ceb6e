// SPDX-License-Identifier: MPL-2.0
// json_session: etcd's JSON gateway over HTTP/1.1. A stream's responses are chunks, each with one
// object and a newline. Requests are served one after the other.
#include <absl/strings/ascii.h>
#include <fmt/format.h>
#include <http_parser.h>

#include "etcd/translator/exchange.hpp"
#include "etcd/translator/failures.hpp"
#include "etcd/translator/methods.hpp"
#include "etcd/transport/json_splitter.hpp"
#include "etcd/transport/output_queue.hpp"
#include "etcd/transport/session.hpp"

namespace raftbus::etcd {
namespace {

http_status http_status_of(Code code) {
    switch (code) {
        case Code::ok:
            return HTTP_STATUS_OK;
        case Code::invalid_argument:
        case Code::out_of_range:
            return HTTP_STATUS_BAD_REQUEST;
        case Code::not_found:
            return HTTP_STATUS_NOT_FOUND;
        case Code::permission_denied:
            return HTTP_STATUS_FORBIDDEN;
        case Code::resource_exhausted:
            return HTTP_STATUS_TOO_MANY_REQUESTS;
        case Code::failed_precondition:
            return HTTP_STATUS_PRECONDITION_FAILED;
        case Code::unimplemented:
            return HTTP_STATUS_NOT_IMPLEMENTED;
        case Code::unavailable:
            return HTTP_STATUS_SERVICE_UNAVAILABLE;
        case Code::unknown:
        case Code::internal:
            break;
    }
    return HTTP_STATUS_INTERNAL_SERVER_ERROR;
}

// Some clients read `error`, and others `message`.
std::string error_body(const RpcStatus& status) {
    return fmt::format(R"({{"error":{0},"code":{1},"message":{0}}})", json::quoted(status.message),
                       int(status.code));
}

std::string stream_error_body(const RpcStatus& status) {
    const http_status http = http_status_of(status.code);
    return fmt::format(
        R"({{"error":{{"grpc_code":{0},"code":{0},"http_code":{1},"message":{2},"http_status":"{3}"}}}})",
        int(status.code), int(http), json::quoted(status.message), http_status_str(http));
}

class JsonSession final : public Session, private Responder {
public:
    explicit JsonSession(SessionContext context)
        : context_(std::move(context)),
          input_bytes_(context_.translator.budget()),
          output_(context_.translator.budget()),
          progress_at_(context_.translator.now()) {
        http_parser_init(&parser_, HTTP_REQUEST);
        parser_.data = this;
    }
    JsonSession(JsonSession&&) = delete;
    ~JsonSession() override {
        if (request_.exchange) request_.exchange->abandon();
    }

    void receive(std::string_view bytes) override {
        progress_at_ = context_.translator.now();
        if (closing_) return;
        input_ += bytes;
        parse();
        // Only pipelined requests can accumulate here.
        broken_ = broken_ || input_.size() > 2 * kMessageBytesMax;
    }

    void produce(std::string& out) override {
        if (request_.received && request_.answered && output_.empty() && !closing_) next_request();
        const std::size_t before = out.size();
        out.resize(before + std::min<std::uint64_t>(output_.size(), kOutputBytes));
        if (output_.pop(&out[before], out.size() - before) == 0) return;
        progress_at_ = context_.translator.now();
        if (request_.exchange) request_.exchange->on_sent();
    }

    bool ended() const override { return broken_ || (closing_ && output_.empty()); }

    // A client may keep the body of a stream's request open without sending anything.
    void drop_stalled() override {
        const bool streams = request_.streams && !request_.answered && objects_.text().empty();
        const bool waits = !output_.empty() || (request_.begun && !request_.received && !streams);
        if (!waits || context_.translator.now() - progress_at_ < kStallMax) return;
        broken_ = true;
        context_.on_output();
    }

private:
    struct Request {
        std::string path, header_name, header_value;
        bool in_value = false;  // The last piece of a header belonged to its value.
        bool from_browser = false, expects_continue = false, needs_leader = false;
        std::shared_ptr<Exchange>
            exchange;  // It is null if the request was refused at its headers.
        bool streams = false, has_object = false;
        bool begun = false, received = false;    // The progress of the request.
        bool chunked = false, answered = false;  // The progress of the response.
        bool keeps_connection = false;
        std::optional<std::string> response;  // The message of a call that does not stream.
    };

    template <void (JsonSession::*Handler)()>
    static int notify(http_parser* parser) {
        (static_cast<JsonSession*>(parser->data)->*Handler)();
        return 0;
    }
    template <void (JsonSession::*Handler)(std::string_view)>
    static int pass(http_parser* parser, const char* bytes, std::size_t size) {
        (static_cast<JsonSession*>(parser->data)->*Handler)({bytes, size});
        return 0;
    }

    void parse() {
        static constexpr http_parser_settings kHandlers{
            .on_message_begin = notify<&JsonSession::on_begin>,
            .on_url = pass<&JsonSession::on_path>,
            .on_header_field = pass<&JsonSession::on_header_name>,
            .on_header_value = pass<&JsonSession::on_header_value>,
            .on_headers_complete = notify<&JsonSession::on_headers_end>,
            .on_body = pass<&JsonSession::on_body>,
            .on_message_complete = notify<&JsonSession::on_end>};
        if (!request_.received && !input_.empty()) {
            input_.erase(0,
                         http_parser_execute(&parser_, &kHandlers, input_.data(), input_.size()));
            const auto error = HTTP_PARSER_ERRNO(&parser_);
            if (error != HPE_OK && error != HPE_PAUSED) reject(http_errno_description(error));
        }
        if (input_.empty()) std::string().swap(input_);
        input_bytes_.set(input_.size() + objects_.text().size());
    }

    void reject(std::string_view reason) {
        request_.keeps_connection = false;
        fail(own_error(Code::invalid_argument,
                       fmt::format("the request is neither gRPC nor valid HTTP/1.1: {}", reason)));
        closing_ = true;
        context_.on_output();
    }

    void next_request() {
        closing_ = !request_.keeps_connection;
        if (closing_) return;
        request_ = {};
        objects_.clear();
        http_parser_pause(&parser_, 0);
        parse();
    }

    // ---- the request

    void on_begin() { request_.begun = true; }
    void on_path(std::string_view part) { request_.path += part; }
    void on_header_name(std::string_view part) {
        if (request_.in_value) end_header();
        request_.header_name += part;
    }
    void on_header_value(std::string_view part) {
        request_.in_value = true;
        request_.header_value += part;
    }
    void end_header() {
        const std::string name = absl::AsciiStrToLower(std::exchange(request_.header_name, {}));
        const std::string value = absl::AsciiStrToLower(std::exchange(request_.header_value, {}));
        request_.in_value = false;
        if (name == "origin") request_.from_browser = true;
        if (name == "expect") request_.expects_continue = value == "100-continue";
        if (name == "grpc-metadata-hasleader") request_.needs_leader = value == "true";
    }

    void on_headers_end() {
        end_header();
        // The parser treats the bytes after a request to upgrade as another protocol.
        request_.keeps_connection = http_should_keep_alive(&parser_) != 0 && !parser_.upgrade;
        const Method* method = find_json_method(request_.path);
        const bool is_page = method && method->grpc_name.empty();
        // Any web page could otherwise make its visitor's browser write to a port on loopback.
        if (request_.from_browser)
            return fail(own_error(Code::permission_denied, "requests from web pages are refused"));
        if (!method) return fail(unimplemented(request_.path));
        if (parser_.method != (is_page ? HTTP_GET : HTTP_POST))
            return fail(own_error(Code::unimplemented, is_page ? "this path takes only GET"
                                                               : "this path takes only POST"));
        if (request_.expects_continue) write("HTTP/1.1 100 Continue\r\n\r\n");
        request_.streams = method->streams();
        request_.exchange = context_.translator.begin(
            {method, Format::json, context_.route, {}, request_.needs_leader}, *this);
    }

    // The rest of a body is discarded once its call has finished.
    void on_body(std::string_view bytes) {
        while (!request_.answered && objects_.consume(bytes)) pass_object();
        if (objects_.text().size() > 2 * kMessageBytesMax) fail(request_too_large());
        if (!objects_.text().empty() && context_.translator.budget().exhausted())
            fail(too_many_requests());
        if (request_.answered) objects_.clear();
    }
    void pass_object() {
        request_.has_object = true;
        request_.exchange->receive(objects_.text());
        objects_.clear();
    }

    void on_end() {
        request_.received = true;
        http_parser_pause(&parser_, 1);
        context_.on_output();
        if (request_.answered) return;
        if (!objects_.text().empty()) pass_object();
        if (!request_.has_object) request_.exchange->receive("{}");
        request_.exchange->end_requests();
    }

    // ---- the response

    void fail(const RpcStatus& status) {
        if (request_.exchange)
            request_.exchange->finish(status);
        else if (!request_.answered)
            finish(status);
    }

    void write(std::string bytes) {
        if (output_.empty()) progress_at_ = context_.translator.now();
        output_.push(std::move(bytes));
        context_.on_output();
    }
    void write_head(Code code, std::string_view framing) {
        const http_status status = http_status_of(code);
        write(fmt::format("HTTP/1.1 {} {}\r\nContent-Type: application/json\r\n{}{}\r\n\r\n",
                          int(status), http_status_str(status),
                          request_.keeps_connection ? "" : "Connection: close\r\n", framing));
    }
    void write_chunk(std::string_view object) {
        write(fmt::format("{:x}\r\n{}\n\r\n", object.size() + 1, object));
    }

    void send(std::string message) override {
        if (!request_.streams) {
            request_.response = std::move(message);
            return;
        }
        if (!std::exchange(request_.chunked, true))
            write_head(Code::ok, "Transfer-Encoding: chunked");
        write_chunk(R"({"result":)" + message + "}");
    }
    void finish(const RpcStatus& status) override {
        request_.answered = true;
        if (request_.chunked) {
            if (status.code != Code::ok) write_chunk(stream_error_body(status));
            return write("0\r\n\r\n");
        }
        std::string body = request_.response ? *std::move(request_.response) : error_body(status);
        write_head(status.code, fmt::format("Content-Length: {}", body.size()));
        write(std::move(body));
    }
    std::uint64_t unsent() const override { return output_.size(); }
    std::uint64_t connection_unsent() const override { return output_.size(); }

    SessionContext context_;
    http_parser parser_{};
    std::string input_;  // The bytes that the parser has not seen yet.
    JsonSplitter objects_;
    Charge input_bytes_;
    OutputQueue output_;
    Request request_;
    Moment progress_at_;
    bool closing_ = false;  // The connection ends after the queued output.
    bool broken_ = false;   // The connection ends at once.
};

}  // namespace

std::unique_ptr<Session> make_json_session(SessionContext context) {
    return std::make_unique<JsonSession>(std::move(context));
}

}  // namespace raftbus::etcd
