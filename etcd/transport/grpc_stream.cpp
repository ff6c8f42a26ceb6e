// SPDX-License-Identifier: MPL-2.0
// grpc_stream: gRPC on a stream of HTTP/2. This file adds the five bytes in front of each message,
// the status in the trailers, and the timeout.
#include <fmt/format.h>

#include "etcd/translator/exchange.hpp"
#include "etcd/translator/methods.hpp"
#include "etcd/transport/http2_stream.hpp"
#include "messages/auth/credential.hpp"

namespace raftbus::etcd {
namespace {

constexpr std::size_t kPrefixBytes = 5;  // A message begins with a flag and a length of 32 bits.
constexpr std::size_t kPathBytesMax = 256;

std::string percent_encoded(std::string_view text) {
    std::string encoded;
    for (const char c : text)
        if (c >= ' ' && c <= '~' && c != '%')
            encoded += c;
        else
            encoded += fmt::format("%{:02X}", static_cast<unsigned char>(c));
    return encoded;
}

// Serves one call. Destroying the stream abandons the call.
class GrpcStream final : public Http2Stream, private Responder {
public:
    GrpcStream(Http2Connection& connection, std::int32_t id)
        : Http2Stream(connection, id),
          call_{.route = connection.context.route},
          input_bytes_(translator().budget()) {}
    ~GrpcStream() override { abandon(); }

    void begin(const net::HttpHead& head) override {
        for (const auto& [name, value] : head.headers) read_header(name, value);
        const std::string_view path = std::string_view(head.target).substr(0, kPathBytesMax);
        if (!is_grpc_)
            return reject(
                path,
                own_error(Code::unimplemented,
                          "this URL serves only gRPC; use a URL of --listen-client-http-urls"));
        if (!has_grpc(context().offer))
            return reject(path,
                          own_error(Code::unimplemented,
                                    "this URL serves no gRPC; use a URL of --listen-client-urls"));
        call_.method = find_grpc_method(path);
        if (!call_.method) {
            translator().meters().count_unimplemented();
            return reject(path, unimplemented(path));
        }
        exchange_ = translator().begin(call_, *this);
        // No request has arrived yet, so the call has had no effect.
        if (!call_.method->streams() && is_congested()) exchange_->finish(too_many_requests());
    }

private:
    void read_header(std::string_view name, std::string_view value) {
        if (name == "content-type") is_grpc_ = value.starts_with("application/grpc");
        if (name == "grpc-timeout") call_.timeout = timeout_from(value);
        if (name == "token" || name == "authorization") call_.token = token_from(value);
        if (name == "hasleader") call_.needs_leader = value == "true";
        if (!call_.route.program && name == "user-agent") {
            context().route.name_once(value);
            call_.route.program = context().route.program;
        }
        // A gRPC gateway sends this header, and must not lend its certificate's user to its
        // callers.
        if (name == "grpcgateway-accept") call_.route.credential = auth::client_credential({});
    }

    void reject(std::string_view path, const RpcStatus& status) {
        translator().native().trace_failure(call_.route, path, status);
        finish(status);
    }

    void on_data(std::string_view bytes) override {
        if (input_.empty()) {
            input_ = take_messages(bytes);
        } else {
            const std::size_t rest = take_messages(input_.append(bytes)).size();
            if (rest < input_.size()) input_ = input_.substr(input_.size() - rest);
        }
        if (!input_.empty() && !translator().budget().admits(input_.size()))
            exchange_->finish(too_many_requests());
        if (has_ended() || input_.empty()) std::string().swap(input_);
        input_bytes_.set(input_.size());
    }

    void on_data_end() override {
        if (!input_.empty())
            return exchange_->finish(own_error(Code::internal, "the stream ends inside a message"));
        exchange_->end_requests();
    }

    void on_sent() override { exchange_->on_sent(); }
    void abandon() override {
        if (exchange_) exchange_->abandon();
    }
    // A stream in both directions may stay open without any request.
    bool awaits_input() const override {
        return !input_.empty() || (!has_request_ && call_.method->shape != Shape::both_stream);
    }

    // Passes on the complete messages, and returns the remaining bytes.
    std::string_view take_messages(std::string_view bytes) {
        while (!has_ended() && bytes.size() >= kPrefixBytes) {
            std::size_t size = 0;
            for (const char byte : bytes.substr(1, kPrefixBytes - 1))
                size = size << 8 | static_cast<unsigned char>(byte);
            if (bytes[0] != 0)
                exchange_->finish(
                    own_error(Code::unimplemented, "compressed requests are not supported"));
            else if (size > message_bytes_max(translator()))
                exchange_->finish({Code::resource_exhausted,
                                   fmt::format("grpc: received message larger than max ({} vs. {})",
                                               size, message_bytes_max(translator()))});
            if (has_ended() || bytes.size() < kPrefixBytes + size) break;
            has_request_ = true;
            exchange_->receive(bytes.substr(kPrefixBytes, size));
            bytes.remove_prefix(kPrefixBytes + size);
        }
        return bytes;
    }

    void send(std::string message) override {
        const std::size_t size = message.size();
        send_part(std::move(message), size);
    }
    void send_part(std::string part, std::uint64_t size) override {
        const Pool pool = pool_of_response(*call_.method, size);
        if (!std::exchange(has_response_, true))
            send_head(std::array{header_field(":status", "200"),
                                 header_field("content-type", "application/grpc")});
        if (message_left_ == 0) {
            message_left_ = size;
            send_data({'\0', char(size >> 24), char(size >> 16), char(size >> 8), char(size)},
                      pool);
        }
        message_left_ -= part.size();
        send_data(std::move(part), pool);
    }
    // A call that ends without a message has its status in the headers, and no trailers.
    void finish(const RpcStatus& status) override {
        code_ = std::to_string(int(status.code));
        message_ = percent_encoded(status.message);
        if (has_response_) return end_output();
        send_only_head(std::array{header_field(":status", is_grpc_ ? "200" : "415"),
                                  header_field("content-type", "application/grpc"),
                                  header_field("grpc-status", code_),
                                  header_field("grpc-message", message_)});
    }
    // gRPC's clients repeat such a call, on another connection if they have one.
    void refuse(const RpcStatus&) override { reset(NGHTTP2_REFUSED_STREAM); }
    std::uint64_t unsent() const override { return queued_bytes(); }

    bool submit_trailers() override {
        const nghttp2_nv trailers[] = {header_field("grpc-status", code_),
                                       header_field("grpc-message", message_)};
        nghttp2_submit_trailer(http2(), id(), trailers, message_.empty() ? 1 : 2);
        return true;
    }

    bool is_grpc_ = false;  // The request has gRPC's content type.
    Call call_;
    std::shared_ptr<Exchange> exchange_;  // It is null if the call was refused at its headers.
    std::string input_;                   // The beginning of the next message.
    Charge input_bytes_;
    std::string code_, message_;      // The encoded status, once the call has finished.
    bool has_request_ = false;        // A complete message has arrived.
    bool has_response_ = false;       // A message has begun, after the response's headers.
    std::uint64_t message_left_ = 0;  // The bytes of the current message that are still to come.
};

}  // namespace

std::unique_ptr<Http2Stream> make_grpc_stream(Http2Connection& connection, std::int32_t id) {
    return std::make_unique<GrpcStream>(connection, id);
}

}  // namespace raftbus::etcd
