// SPDX-License-Identifier: MPL-2.0
// http2_session: one connection of HTTP/2. libnghttp2 handles the frames and the flow control.
#include "etcd/transport/http2_stream.hpp"

// This function is new in libnghttp2 1.67, which may replace an older library after the build.
extern "C" [[gnu::weak]] void
nghttp2_option_set_glitch_rate_limit(  // NOLINT(*-redundant-declaration)
    nghttp2_option* option, std::uint64_t burst, std::uint64_t rate);

namespace raftbus::etcd {
namespace {

constexpr std::int32_t kStreamWindowBytes = 4 << 20, kConnectionWindowBytes = 16 << 20;
// A client that was asked to leave may begin calls for this long, because they may be under way.
constexpr Duration kLeaveWithin = std::chrono::milliseconds(500);
// A node that does not serve waits this long for the first request of a connection.
constexpr Duration kFirstRequestWithin = std::chrono::seconds(1);

std::string_view view_at(const std::uint8_t* bytes, std::size_t size) {
    return {reinterpret_cast<const char*>(bytes), size};
}

// The headers of a request, while they arrive.
struct IncomingHead {
    std::int32_t stream = 0;
    Moment begun_at;
    net::HttpHead head = {};
    std::size_t bytes = 0;  // Their size, as RFC 9113 counts it.
};

// Gives each request a stream of gRPC or of JSON, by its content type.
//
// A gRPC client leaves an endpoint only if it gets no connection, whereas a probe needs its answer
// from a node that does not serve. Such a node therefore withholds its SETTINGS until a request
// arrives: gRPC clients wait for that frame, and other clients do not.
class Http2Session final : public Session, private Peer {
public:
    explicit Http2Session(SessionContext context)
        : connection_{std::move(context)},
          keepalive_(connection_.context.keepalive, translator().now()) {
        nghttp2_session_callbacks* callbacks = nullptr;
        nghttp2_option* options = nullptr;
        if (nghttp2_session_callbacks_new(&callbacks) != 0 || nghttp2_option_new(&options) != 0)
            throw std::bad_alloc();
        nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_begin_headers);
        nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
        nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
        nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame_received);
        nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, on_frame_sent);
        nghttp2_session_callbacks_set_send_data_callback(callbacks, on_send_data);
        nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_closed);
        nghttp2_option_set_no_closed_streams(options, 1);
        // etcd's Go client may put a whole URL into :authority, which HTTP's rules would reject.
        nghttp2_option_set_no_http_messaging(options, 1);
#ifdef RAFTBUS_NGHTTP2_LIMITS_RESETS
        // Clients cancel answered streams routinely. A cancelled call costs no more than another
        // one, and its native requests count against the same limits until they are answered.
        nghttp2_option_set_stream_reset_rate_limit(options, UINT32_MAX, UINT32_MAX);
#endif
        // The rest of a request that was refused early would count against the connection.
        if (nghttp2_option_set_glitch_rate_limit != nullptr)
            nghttp2_option_set_glitch_rate_limit(options, UINT32_MAX, UINT32_MAX);
        const int error = nghttp2_session_server_new2(&connection_.http2, callbacks, this, options);
        nghttp2_session_callbacks_del(callbacks);
        nghttp2_option_del(options);
        if (error != 0) throw std::bad_alloc();
        const nghttp2_settings_entry settings[] = {
            {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, translator().options().streams_max},
            {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kStreamWindowBytes}};
        nghttp2_submit_settings(connection_.http2, NGHTTP2_FLAG_NONE, settings,
                                std::size(settings));
        nghttp2_session_set_local_window_size(connection_.http2, NGHTTP2_FLAG_NONE, 0,
                                              kConnectionWindowBytes);
        if (translator().serves())
            translator().attach(*this);
        else
            silent_until_ = translator().now() + kFirstRequestWithin;
    }
    Http2Session(Http2Session&&) = delete;
    ~Http2Session() override {
        translator().detach(*this);
        streams_.clear();
        nghttp2_session_del(connection_.http2);
    }

    void receive(std::string_view bytes) override {
        keepalive_.on_input(translator().now());
        const auto* const first = reinterpret_cast<const std::uint8_t*>(bytes.data());
        if (!broken_ && nghttp2_session_mem_recv(connection_.http2, first, bytes.size()) < 0)
            broken_ = true;
        connection_.context.on_output();
    }

    void produce(std::string& out) override {
        if (silent_until_) return;
        produced_ = &out;
        while (!broken_ && out.size() < kOutputBytes) {
            const std::uint8_t* bytes = nullptr;
            const ssize_t size = nghttp2_session_mem_send(connection_.http2, &bytes);
            broken_ = size < 0;
            if (size <= 0) return;
            out += view_at(bytes, static_cast<std::size_t>(size));
        }
    }

    bool ended() const override {
        return broken_ || (!nghttp2_session_want_read(connection_.http2) &&
                           !nghttp2_session_want_write(connection_.http2));
    }

    void drop_stalled(Moment now) override {
        if (silent_until_) return check_silence(now);
        for (auto& [id, stream] : streams_) stream->drop_if_stalled();
        if (incoming_ && now - incoming_->begun_at >= kStallMax) refuse_incoming();
        keep_alive(now);
        if (!leave_by_ || now < *leave_by_) return;
        leave_by_.reset();
        nghttp2_submit_goaway(connection_.http2, NGHTTP2_FLAG_NONE,
                              nghttp2_session_get_last_proc_stream_id(connection_.http2),
                              NGHTTP2_NO_ERROR, nullptr, 0);
        connection_.context.on_output();
    }

private:
    Translator& translator() const { return connection_.context.translator; }

    void break_off() {
        broken_ = true;
        connection_.context.on_output();
    }

    void check_silence(Moment now) {
        if (translator().serves())
            end_silence();
        else if (now >= silent_until_)
            break_off();
    }

    void end_silence() {
        silent_until_.reset();
        translator().attach(*this);
        if (!translator().serves()) on_service_ended();
        connection_.context.on_output();
    }

    void keep_alive(Moment now) {
        switch (keepalive_.check(now)) {
            case Keepalive::Step::wait:
                return;
            case Keepalive::Step::ping:
                nghttp2_submit_ping(connection_.http2, NGHTTP2_FLAG_NONE, nullptr);
                return connection_.context.on_output();
            case Keepalive::Step::close:
                return break_off();
        }
    }

    bool awaits_head_of(std::int32_t id) const { return incoming_ && incoming_->stream == id; }

    void add_header(std::string_view name, std::string_view value) {
        constexpr std::size_t kOverheadOfFieldBytes = 32;
        IncomingHead& incoming = incoming_.value();
        incoming.bytes += name.size() + value.size() + kOverheadOfFieldBytes;
        if (incoming.bytes > net::HttpParser::kHeadBytesMax)
            refuse_incoming();
        else if (name == ":path")
            incoming.head.target = value;
        else if (name == ":method")
            incoming.head.method = value;
        else if (!name.starts_with(':'))
            incoming.head.headers.emplace_back(name, value);
    }

    void refuse_incoming() {
        nghttp2_submit_rst_stream(connection_.http2, NGHTTP2_FLAG_NONE, incoming_.value().stream,
                                  NGHTTP2_ENHANCE_YOUR_CALM);
        incoming_.reset();
        connection_.context.on_output();
    }

    void begin_stream() {
        const IncomingHead incoming = std::exchange(incoming_, std::nullopt).value();
        if (silent_until_) end_silence();
        const bool is_grpc = connection_.context.offer == Offer::grpc ||
                             incoming.head.header("content-type").starts_with("application/grpc");
        std::unique_ptr<Http2Stream>& stream = streams_[incoming.stream];
        stream = is_grpc ? make_grpc_stream(connection_, incoming.stream)
                         : make_json_stream(connection_, incoming.stream);
        stream->begin(incoming.head);
    }

    // After the first GOAWAY, a client closes the connection once its calls are answered. The
    // second one ends the connection of a client that does not (RFC 9113, section 6.8).
    void on_service_ended() override {
        nghttp2_submit_shutdown_notice(connection_.http2);
        leave_by_ = translator().now() + kLeaveWithin;
        connection_.context.on_output();
    }

    static Http2Session& self(void* session) { return *static_cast<Http2Session*>(session); }
    static Http2Stream* stream_of(void* session, std::int32_t id) {
        const auto found = self(session).streams_.find(id);
        return found == self(session).streams_.end() ? nullptr : found->second.get();
    }
    static bool is_request(const nghttp2_frame& frame) {
        return frame.hd.type == NGHTTP2_HEADERS && frame.headers.cat == NGHTTP2_HCAT_REQUEST;
    }
    static bool ends_stream(const nghttp2_frame& frame) {
        return (frame.hd.type == NGHTTP2_HEADERS || frame.hd.type == NGHTTP2_DATA) &&
               (frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    }

    static int on_begin_headers(nghttp2_session*, const nghttp2_frame* frame, void* session) {
        if (!is_request(*frame)) return 0;
        constexpr std::size_t kUsualFields = 8;
        IncomingHead& incoming =
            self(session).incoming_.emplace(frame->hd.stream_id, self(session).translator().now());
        incoming.head.headers.reserve(kUsualFields);
        return 0;
    }
    static int on_header(nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name,
                         std::size_t name_size, const std::uint8_t* value, std::size_t value_size,
                         std::uint8_t, void* session) {
        if (self(session).awaits_head_of(frame->hd.stream_id))
            self(session).add_header(view_at(name, name_size), view_at(value, value_size));
        return 0;
    }
    static int on_data(nghttp2_session*, std::uint8_t, std::int32_t id, const std::uint8_t* bytes,
                       std::size_t size, void* session) {
        if (Http2Stream* stream = stream_of(session, id)) stream->receive(view_at(bytes, size));
        return 0;
    }
    static int on_frame_received(nghttp2_session*, const nghttp2_frame* frame, void* session) {
        if (is_request(*frame) && self(session).awaits_head_of(frame->hd.stream_id))
            self(session).begin_stream();
        Http2Stream* const stream = stream_of(session, frame->hd.stream_id);
        if (stream && ends_stream(*frame)) stream->end_input();
        return 0;
    }
    // DATA frames bypass libnghttp2's buffer. They have no padding.
    static int on_send_data(nghttp2_session*, nghttp2_frame*, const std::uint8_t* head,
                            std::size_t size, nghttp2_data_source* source, void* session) {
        constexpr std::size_t kFrameHeadBytes = 9;
        std::string& out = *self(session).produced_;
        out += view_at(head, kFrameHeadBytes);
        static_cast<Http2Stream*>(source->ptr)->write_data(out, size);
        return out.size() < kOutputBytes ? 0 : NGHTTP2_ERR_PAUSE;
    }
    // A finished call needs no further requests (RFC 9113, section 8.1).
    static int on_frame_sent(nghttp2_session* http2, const nghttp2_frame* frame, void*) {
        if (ends_stream(*frame) &&
            nghttp2_session_get_stream_remote_close(http2, frame->hd.stream_id) == 0)
            nghttp2_submit_rst_stream(http2, NGHTTP2_FLAG_NONE, frame->hd.stream_id,
                                      NGHTTP2_NO_ERROR);
        return 0;
    }
    static int on_stream_closed(nghttp2_session*, std::int32_t id, std::uint32_t, void* session) {
        self(session).streams_.erase(id);
        return 0;
    }

    Http2Connection connection_;
    std::string* produced_ = nullptr;  // The argument of produce(), while that method runs.
    std::unordered_map<std::int32_t, std::unique_ptr<Http2Stream>> streams_;
    std::optional<IncomingHead> incoming_;  // The headers of two requests never interleave.
    Keepalive keepalive_;
    // While it is set, the session sends nothing, and is not attached to the translator.
    std::optional<Moment> silent_until_;
    std::optional<Moment> leave_by_;  // The second GOAWAY is due then.
    bool broken_ = false;             // The connection ends at once.
};

}  // namespace

std::unique_ptr<Session> make_http2_session(SessionContext context) {
    return std::make_unique<Http2Session>(std::move(context));
}

}  // namespace raftbus::etcd
