// SPDX-License-Identifier: MPL-2.0
// grpc_session: gRPC over HTTP/2. libnghttp2 handles the frames and the flow control; this file
// adds the five bytes in front of each message, the status in the trailers, and the timeout.
#include <fmt/format.h>
#include <nghttp2/nghttp2.h>

#include "etcd/translator/exchange.hpp"
#include "etcd/translator/methods.hpp"
#include "etcd/transport/output_queue.hpp"
#include "etcd/transport/session.hpp"
#include "messages/auth/credential.hpp"

// This function is new in libnghttp2 1.67, which may replace an older library after the build.
extern "C" [[gnu::weak]] void
nghttp2_option_set_glitch_rate_limit(  // NOLINT(*-redundant-declaration)
    nghttp2_option* option, std::uint64_t burst, std::uint64_t rate);

namespace raftbus::etcd {
namespace {

constexpr std::int32_t kStreamWindowBytes = 4 << 20, kConnectionWindowBytes = 16 << 20;
constexpr std::size_t kPrefixBytes = 5;  // A message begins with a flag and a length of 32 bits.
constexpr std::size_t kPathBytesMax = 256;
// A client that was asked to leave may begin calls for this long, because they may be under way.
constexpr Duration kLeaveWithin = std::chrono::milliseconds(500);

std::string percent_encoded(std::string_view text) {
    std::string encoded;
    for (const char c : text)
        if (c >= ' ' && c <= '~' && c != '%')
            encoded += c;
        else
            encoded += fmt::format("%{:02X}", static_cast<unsigned char>(c));
    return encoded;
}

// libnghttp2 copies the name and the value.
nghttp2_nv header_field(std::string_view name, std::string_view value) {
    const auto bytes = [](std::string_view text) {
        return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data()));
    };
    return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

std::string_view view_at(const std::uint8_t* bytes, std::size_t size) {
    return {reinterpret_cast<const char*>(bytes), size};
}

// What the streams of a connection share.
struct GrpcConnection {
    SessionContext context;
    nghttp2_session* http2 = nullptr;
    std::uint64_t unsent = 0;  // The bytes of small responses in the queues of all streams.
};

class GrpcStream final : private Responder {
public:
    GrpcStream(GrpcConnection& connection, std::int32_t id)
        : connection_(connection),
          id_(id),
          call_{.route = connection.context.route},
          input_bytes_(translator().budget()),
          output_(translator().budget()),
          progress_at_(translator().now()) {}
    GrpcStream(GrpcStream&&) = delete;
    ~GrpcStream() {
        if (exchange_) exchange_->abandon();
        note_sent(output_.size());
    }

    void on_header(std::string_view name, std::string_view value) {
        if (name == ":path") path_ = value.substr(0, kPathBytesMax);
        if (name == "content-type") is_grpc_ = value.starts_with("application/grpc");
        if (name == "grpc-timeout") call_.timeout = timeout_from(value);
        if (name == "token" || name == "authorization") call_.token = token_from(value);
        if (name == "hasleader") call_.needs_leader = value == "true";
        if (!call_.route.program && name == "user-agent") {
            connection_.context.route.name_once(value);
            call_.route.program = connection_.context.route.program;
        }
        // A gRPC gateway sends this header, and must not lend its certificate's user to its
        // callers.
        if (name == "grpcgateway-accept") call_.route.credential = auth::client_credential({});
    }

    void on_headers_end() {
        call_.method = find_grpc_method(path_);
        if (!is_grpc_)
            return finish(own_error(Code::unimplemented,
                                    "HTTP/2 serves only gRPC: send JSON requests by HTTP/1.1"));
        if (!call_.method) {
            translator().meters().count_unimplemented();
            return finish(unimplemented(path_));
        }
        exchange_ = translator().begin(call_, *this);
        // No request has arrived yet, so the call has had no effect.
        if (!call_.method->streams() &&
            connection_.unsent >= translator().budget().connection_bytes_max())
            exchange_->finish(too_many_requests());
    }

    void on_data(std::string_view bytes) {
        if (status_ || !exchange_) return;
        progress_at_ = translator().now();
        if (input_.empty()) {
            input_ = take_messages(bytes);
        } else {
            const std::size_t rest = take_messages(input_.append(bytes)).size();
            if (rest < input_.size()) input_ = input_.substr(input_.size() - rest);
        }
        if (!input_.empty() && !translator().budget().admits(input_.size()))
            exchange_->finish(too_many_requests());
        if (status_ || input_.empty()) std::string().swap(input_);
        input_bytes_.set(input_.size());
    }

    void on_data_end() {
        if (status_ || !exchange_) return;
        if (!input_.empty())
            return exchange_->finish(own_error(Code::internal, "the stream ends inside a message"));
        exchange_->end_requests();
    }

    // Appends the content of the DATA frame that announce_data() has announced.
    void write_data(std::string& out, std::size_t size) {
        output_.pop(out, size, translator().blocks());
        note_sent(size);
        progress_at_ = translator().now();
        exchange_->on_sent();
    }

    // The memory is freed at once, because the reset may wait behind a socket that is full. A
    // client resumes a stream that is refused, but it must not repeat a call that may have had an
    // effect.
    void drop_if_stalled() {
        if (dropped_ || !stalled()) return;
        if (exchange_) exchange_->abandon();
        const bool resumable = output_.pool() == Pool::events;
        reset(resumable ? NGHTTP2_REFUSED_STREAM : NGHTTP2_ENHANCE_YOUR_CALM);
    }

private:
    Translator& translator() { return connection_.context.translator; }

    bool stalled() {
        const Duration idle = translator().now() - progress_at_;
        if (!output_.empty() && idle >= kScarceStallMax &&
            translator().budget().full(output_.pool()))
            return true;
        // A stream in both directions may stay open without any request.
        const bool awaits_request =
            !has_request_ && !status_ && !(exchange_ && call_.method->shape == Shape::both_stream);
        const bool awaits_reader = !output_.empty() && output_.pool() != Pool::events;
        return (awaits_request || !input_.empty() || awaits_reader) && idle >= kStallMax;
    }

    void reset(std::uint32_t code) {
        dropped_ = true;
        status_ = server_stopped();  // It is not sent. It only ends the input.
        note_sent(output_.size());
        output_.clear();
        nghttp2_submit_rst_stream(connection_.http2, NGHTTP2_FLAG_NONE, id_, code);
        connection_.context.on_output();
    }

    void note_sent(std::uint64_t bytes) {
        if (output_.pool() == Pool::calls) connection_.unsent -= bytes;
    }

    // Passes on the complete messages, and returns the remaining bytes.
    std::string_view take_messages(std::string_view bytes) {
        while (!status_ && bytes.size() >= kPrefixBytes) {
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
            if (status_ || bytes.size() < kPrefixBytes + size) break;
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
        if (output_.empty()) progress_at_ = translator().now();
        if (message_left_ == 0) {
            message_left_ = size;
            output_.push({'\0', char(size >> 24), char(size >> 16), char(size >> 8), char(size)},
                         pool);
            if (pool == Pool::calls) connection_.unsent += kPrefixBytes + size;
        }
        message_left_ -= part.size();
        output_.push(std::move(part), pool);
        respond();
    }
    void finish(const RpcStatus& status) override {
        if (!is_grpc_ || !call_.method)
            translator().native().trace_failure(call_.route, path_, status);
        status_ = status;
        respond();
    }
    // gRPC's clients repeat such a call, on another connection if they have one.
    void refuse(const RpcStatus&) override { reset(NGHTTP2_REFUSED_STREAM); }
    std::uint64_t unsent() const override { return output_.size(); }

    // A call that ends without a message has its status in the headers, and no trailers.
    void respond() {
        connection_.context.on_output();
        if (std::exchange(responding_, true)) {
            if (std::exchange(deferred_, false))
                nghttp2_session_resume_data(connection_.http2, id_);
            return;
        }
        const bool status_only = output_.empty();
        const std::string code = status_only ? std::to_string(int(status_->code)) : "";
        const std::string message = status_only ? percent_encoded(status_->message) : "";
        const nghttp2_nv fields[] = {header_field(":status", is_grpc_ ? "200" : "415"),
                                     header_field("content-type", "application/grpc"),
                                     header_field("grpc-status", code),
                                     header_field("grpc-message", message)};
        const nghttp2_data_provider body{{.ptr = this}, provide};
        nghttp2_submit_response(connection_.http2, id_, fields, status_only ? 4 : 2,
                                status_only ? nullptr : &body);
    }

    static ssize_t provide(nghttp2_session*, std::int32_t, std::uint8_t*, std::size_t room,
                           std::uint32_t* flags, nghttp2_data_source* source, void*) {
        return static_cast<GrpcStream*>(source->ptr)->announce_data(room, *flags);
    }

    // Returns the size of the next DATA frame. libnghttp2 calls write_data() directly afterwards.
    ssize_t announce_data(std::size_t room, std::uint32_t& flags) {
        deferred_ = dropped_ || (output_.empty() && !status_);
        if (deferred_) return NGHTTP2_ERR_DEFERRED;
        const std::size_t size = std::min<std::uint64_t>(output_.size(), room);
        flags |= NGHTTP2_DATA_FLAG_NO_COPY;
        if (size == output_.size() && status_) {
            flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
            const std::string code = std::to_string(int(status_->code));
            const std::string message = percent_encoded(status_->message);
            const nghttp2_nv trailers[] = {header_field("grpc-status", code),
                                           header_field("grpc-message", message)};
            nghttp2_submit_trailer(connection_.http2, id_, trailers, message.empty() ? 1 : 2);
        }
        return static_cast<ssize_t>(size);
    }

    GrpcConnection& connection_;
    const std::int32_t id_;
    std::string path_;
    bool is_grpc_ = false;
    Call call_;
    std::shared_ptr<Exchange> exchange_;  // It is null if the call was refused at its headers.
    std::string input_;                   // The beginning of the next message.
    Charge input_bytes_;
    OutputQueue output_;
    std::optional<RpcStatus> status_;  // It is set once the call has finished.
    bool has_request_ = false;         // A complete message has arrived.
    bool responding_ = false;          // The response's headers were submitted.
    bool deferred_ = false;            // libnghttp2 waits to be told of new output.
    bool dropped_ = false;             // The stream was reset.
    std::uint64_t message_left_ = 0;   // The bytes of the current message that are still to come.
    Moment progress_at_;
};

class GrpcSession final : public Session, private Peer {
public:
    explicit GrpcSession(SessionContext context) : connection_{std::move(context)} {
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
            {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS,
             connection_.context.translator.options().streams_max},
            {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kStreamWindowBytes}};
        nghttp2_submit_settings(connection_.http2, NGHTTP2_FLAG_NONE, settings,
                                std::size(settings));
        nghttp2_session_set_local_window_size(connection_.http2, NGHTTP2_FLAG_NONE, 0,
                                              kConnectionWindowBytes);
        connection_.context.translator.attach(*this);
    }
    GrpcSession(GrpcSession&&) = delete;
    ~GrpcSession() override {
        connection_.context.translator.detach(*this);
        streams_.clear();
        nghttp2_session_del(connection_.http2);
    }

    void receive(std::string_view bytes) override {
        const auto* const first = reinterpret_cast<const std::uint8_t*>(bytes.data());
        if (!broken_ && nghttp2_session_mem_recv(connection_.http2, first, bytes.size()) < 0)
            broken_ = true;
        connection_.context.on_output();
    }

    void produce(std::string& out) override {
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
        for (auto& [id, stream] : streams_) stream->drop_if_stalled();
        if (!leave_by_ || now < *leave_by_) return;
        leave_by_.reset();
        nghttp2_submit_goaway(connection_.http2, NGHTTP2_FLAG_NONE,
                              nghttp2_session_get_last_proc_stream_id(connection_.http2),
                              NGHTTP2_NO_ERROR, nullptr, 0);
        connection_.context.on_output();
    }

private:
    // After the first GOAWAY, a client closes the connection once its calls are answered. The
    // second one ends the connection of a client that does not (RFC 9113, section 6.8).
    void on_service_ended() override {
        nghttp2_submit_shutdown_notice(connection_.http2);
        leave_by_ = connection_.context.translator.now() + kLeaveWithin;
        connection_.context.on_output();
    }

    static GrpcSession& self(void* session) { return *static_cast<GrpcSession*>(session); }
    static GrpcStream* stream_of(void* session, std::int32_t id) {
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
        self(session).streams_.emplace(
            frame->hd.stream_id,
            std::make_unique<GrpcStream>(self(session).connection_, frame->hd.stream_id));
        return 0;
    }
    static int on_header(nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name,
                         std::size_t name_size, const std::uint8_t* value, std::size_t value_size,
                         std::uint8_t, void* session) {
        if (GrpcStream* stream = stream_of(session, frame->hd.stream_id);
            stream && is_request(*frame))
            stream->on_header(view_at(name, name_size), view_at(value, value_size));
        return 0;
    }
    static int on_data(nghttp2_session*, std::uint8_t, std::int32_t id, const std::uint8_t* bytes,
                       std::size_t size, void* session) {
        if (GrpcStream* stream = stream_of(session, id)) stream->on_data(view_at(bytes, size));
        return 0;
    }
    static int on_frame_received(nghttp2_session*, const nghttp2_frame* frame, void* session) {
        GrpcStream* const stream = stream_of(session, frame->hd.stream_id);
        if (stream && is_request(*frame)) stream->on_headers_end();
        if (stream && ends_stream(*frame)) stream->on_data_end();
        return 0;
    }
    // DATA frames bypass libnghttp2's buffer. They have no padding.
    static int on_send_data(nghttp2_session*, nghttp2_frame*, const std::uint8_t* head,
                            std::size_t size, nghttp2_data_source* source, void* session) {
        constexpr std::size_t kFrameHeadBytes = 9;
        std::string& out = *self(session).produced_;
        out += view_at(head, kFrameHeadBytes);
        static_cast<GrpcStream*>(source->ptr)->write_data(out, size);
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

    GrpcConnection connection_;
    std::string* produced_ = nullptr;  // The argument of produce(), while that method runs.
    std::unordered_map<std::int32_t, std::unique_ptr<GrpcStream>> streams_;
    std::optional<Moment> leave_by_;  // The second GOAWAY is due then.
    bool broken_ = false;             // libnghttp2 has reported a fatal error.
};

}  // namespace

std::unique_ptr<Session> make_grpc_session(SessionContext context) {
    return std::make_unique<GrpcSession>(std::move(context));
}

}  // namespace raftbus::etcd
