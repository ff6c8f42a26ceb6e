// SPDX-License-Identifier: MPL-2.0
// http_session: HTTP/1.1 on one connection. A subclass answers the requests.
#pragma once

#include <functional>

#include "base/net/byte_queue.hpp"
#include "base/net/http_parser.hpp"
#include "base/net/session.hpp"

namespace raftbus::net {

// Serves requests one after the other: the next one is parsed only when the previous response has
// been produced. Each request gets exactly one response, which may begin before the request has
// ended. The rest of the body is discarded once the response is complete.
class HttpSession : public Session {
public:
    // Pipelined requests may take this much memory; more of them end the connection.
    static constexpr std::size_t kUnparsedBytesMax = 4 << 20;

    void receive(std::string_view bytes) final;
    void produce(std::string& out) final;
    bool ended() const final { return broken_ || (closing_ && output_.empty()); }
    void drop_stalled(Moment now) final;

protected:
    // A request or a response that makes no progress for `stall_max` ends the connection.
    HttpSession(std::function<void()> on_output, Duration stall_max)
        : on_output_(std::move(on_output)), stall_max_(stall_max) {}

    // ---- the request

    virtual void on_head(const HttpHead& head) = 0;
    virtual void on_body(std::string_view bytes) = 0;
    // It is not called if the response is complete already.
    virtual void on_end() = 0;
    // The subclass must complete the response. The connection ends after it.
    virtual void on_malformed(std::string_view reason) = 0;
    // True if the client may pause within the body for any length of time.
    virtual bool may_pause() const { return false; }
    // The client has read nothing for this long. The subclass may call abort().
    virtual void on_unread(Duration /*stalled*/) {}
    // buffered_bytes() may have changed.
    virtual void on_buffered() {}
    // The connection has taken a part of the output.
    virtual void on_sent() {}
    // The request has been received, and the connection has taken its whole response.
    virtual void on_served() {}

    // ---- the response. Each line of `headers` ends with CRLF.

    // Sends "100 Continue" if the client waits for it.
    void accept_body();
    void respond(int status, std::string_view headers, std::string body);
    void begin_chunks(int status, std::string_view headers);
    void send_chunk(std::string_view bytes);
    void end_chunks();
    // Call it before the response begins.
    void close_after_response() { progress_.keeps_connection = false; }
    // Ends the connection now if it is idle, and otherwise after the current response.
    void close_when_idle();
    // Ends the connection, and discards the output.
    void abort();

    bool received() const { return progress_.received; }
    bool sends_chunks() const { return progress_.chunked; }
    bool answered() const { return progress_.answered; }
    std::uint64_t unsent_bytes() const { return output_.size(); }
    std::uint64_t buffered_bytes() const { return input_.size() + output_.size(); }

private:
    struct Progress {
        bool begun = false, received = false;    // The progress of the request.
        bool chunked = false, answered = false;  // The progress of the response.
        bool keeps_connection = false;
    };

    void parse();
    bool take(const HttpParser::Step& step);
    void begin_next_request();
    void write_head(int status, std::string_view headers, const std::string& framing);
    void write(std::string bytes);

    const std::function<void()> on_output_;
    const Duration stall_max_;
    HttpParser parser_;
    std::string input_;  // The bytes that the parser has not consumed yet.
    ByteQueue output_;
    Progress progress_;
    bool has_progressed_ = true;  // Bytes have moved since the last drop_stalled().
    Moment progress_at_;          // That method last saw progress, or nothing to wait for.
    bool has_sent_ = true;        // Output has left since the last drop_stalled().
    Moment sent_at_;              // That method last saw output leave, or none waiting.
    bool closing_ = false;        // The connection ends after the queued output.
    bool broken_ = false;         // The connection ends at once.
};

}  // namespace raftbus::net
