// SPDX-License-Identifier: MPL-2.0
// json_call: one request for etcd's JSON gateway or for a page, in any version of HTTP.
#pragma once

#include "base/net/http_parser.hpp"
#include "etcd/translator/exchange.hpp"
#include "etcd/translator/methods.hpp"
#include "etcd/transport/json_splitter.hpp"
#include "etcd/transport/session.hpp"

namespace raftbus::etcd {

// Carries one response, either whole or as a body in pieces. No method destroys the call.
class HttpReply {
public:
    // Sends "100 Continue" if the client waits for it.
    virtual void invite_body() = 0;
    // The output counts against this pool from now on.
    virtual void count_in(Pool pool) = 0;
    virtual void send_whole(int status, std::string_view content_type, std::string body) = 0;
    // The status of such a response is 200.
    virtual void begin_body(std::string_view content_type) = 0;
    virtual void send_body(std::string piece) = 0;
    virtual void end_body() = 0;
    // Ends the response so that the client sees that it is incomplete.
    virtual void break_off() = 0;
    // Returns the bytes that wait for the client.
    virtual std::uint64_t waiting_bytes() const = 0;

protected:
    ~HttpReply() = default;
};

// Turns one HTTP request into one call, and gives it at most one response. Each response of a
// stream is one object and a newline. Destroying the object abandons the call.
class JsonCall final : private Responder {
public:
    // Both arguments must outlive the call.
    JsonCall(SessionContext& context, HttpReply& reply) : context_(context), reply_(reply) {}
    JsonCall(JsonCall&&) = delete;
    ~JsonCall() { abandon(); }

    // on_body() and on_end() must not be called once the response is complete.
    void on_head(const net::HttpHead& head);
    void on_body(std::string_view bytes);
    void on_end();
    // The client has read a part of the response.
    void on_sent();
    // Does nothing if the response is complete. `path` is for the trace.
    void fail(const RpcStatus& status, std::string_view path = {});
    void abandon();

    bool streams() const { return method_ != nullptr && method_->streams(); }
    // A client may keep the body of a stream's request open without sending anything.
    bool may_pause() const { return is_open() && streams() && objects_.text().empty(); }
    // Returns the size of the incomplete object of the request.
    std::size_t buffered_bytes() const { return objects_.text().size(); }

private:
    bool is_open() const { return exchange_ && exchange_->open(); }
    void pass_object();
    void send_piece(std::string piece);

    void send(std::string message) override;
    void send_part(std::string part, std::uint64_t message_bytes) override;
    void finish(const RpcStatus& status) override;
    std::uint64_t unsent() const override { return reply_.waiting_bytes(); }

    SessionContext& context_;
    HttpReply& reply_;
    // These two are null if the request was refused at its headers.
    const Method* method_ = nullptr;
    std::shared_ptr<Exchange> exchange_;
    JsonSplitter objects_;
    std::optional<std::string> response_;  // The message of a call that does not stream.
    bool has_object_ = false;              // The request has had an object.
    bool sends_pieces_ = false;            // A body in pieces has begun.
    bool answered_ = false;                // The response is complete.
};

}  // namespace raftbus::etcd
