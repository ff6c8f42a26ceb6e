// SPDX-License-Identifier: MPL-2.0
// http2_stream: one request of an HTTP/2 connection. A subclass speaks gRPC or JSON on it.
#pragma once

#include <nghttp2/nghttp2.h>

#include <span>

#include "base/net/http_parser.hpp"
#include "etcd/transport/output_queue.hpp"
#include "etcd/transport/session.hpp"

namespace raftbus::etcd {

// What the streams of a connection share.
struct Http2Connection {
    SessionContext context;
    nghttp2_session* http2 = nullptr;
    std::uint64_t unsent = 0;  // The bytes of small responses in the queues of all streams.
};

// libnghttp2 copies the name and the value when the field is submitted.
nghttp2_nv header_field(std::string_view name, std::string_view value);

// Queues the response until the flow control lets it pass, and gives up a client that has stalled.
// All output of a stream counts against one pool. Once the response is complete or the stream was
// reset, the subclass gets no further input.
class Http2Stream {
public:
    Http2Stream(Http2Connection& connection, std::int32_t id);
    Http2Stream(Http2Stream&&) = delete;
    virtual ~Http2Stream();

    // It is called once, before any other method.
    virtual void begin(const net::HttpHead& head) = 0;
    void receive(std::string_view bytes);
    void end_input();
    // Appends the content of the DATA frame that announce_data() has announced.
    void write_data(std::string& out, std::size_t size);
    void drop_if_stalled();

protected:
    virtual void on_data(std::string_view bytes) = 0;
    virtual void on_data_end() = 0;
    // The client has read a part of the response.
    virtual void on_sent() = 0;
    // The stream is about to be reset, so the call must end without a response.
    virtual void abandon() = 0;
    // Returns true if the client owes bytes, which it may not delay for any length of time.
    virtual bool awaits_input() const = 0;
    // It is called before the last DATA frame. Returns false if the response has no trailers.
    virtual bool submit_trailers() { return false; }

    // The response is one call of send_only_head(), or else one of send_head(), any number of
    // send_data(), and one of end_output().
    void send_only_head(std::span<const nghttp2_nv> fields);
    void send_head(std::span<const nghttp2_nv> fields);
    void send_data(std::string bytes, Pool pool);
    void end_output();
    void reset(std::uint32_t code);

    SessionContext& context() const { return connection_.context; }
    Translator& translator() const { return connection_.context.translator; }
    nghttp2_session* http2() const { return connection_.http2; }
    std::int32_t id() const { return id_; }
    bool has_ended() const { return ended_; }
    std::uint64_t queued_bytes() const { return output_.size(); }
    // Returns true if the client has left too many responses of this connection unread.
    bool is_congested() const;

private:
    bool stalled() const;
    void note_sent(std::uint64_t bytes);
    void resume();
    static ssize_t provide(nghttp2_session*, std::int32_t, std::uint8_t*, std::size_t room,
                           std::uint32_t* flags, nghttp2_data_source* source, void*);
    ssize_t announce_data(std::size_t room, std::uint32_t& flags);

    Http2Connection& connection_;
    const std::int32_t id_;
    OutputQueue output_;
    bool ended_ = false;     // No further output will be queued.
    bool deferred_ = false;  // libnghttp2 waits to be told of new output.
    bool dropped_ = false;   // The stream was reset.
    Moment progress_at_;
};

std::unique_ptr<Http2Stream> make_grpc_stream(Http2Connection& connection, std::int32_t id);
std::unique_ptr<Http2Stream> make_json_stream(Http2Connection& connection, std::int32_t id);

}  // namespace raftbus::etcd
