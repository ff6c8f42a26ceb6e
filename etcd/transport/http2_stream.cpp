// SPDX-License-Identifier: MPL-2.0
#include "etcd/transport/http2_stream.hpp"

namespace raftbus::etcd {

nghttp2_nv header_field(std::string_view name, std::string_view value) {
    const auto bytes = [](std::string_view text) {
        return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data()));
    };
    return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

Http2Stream::Http2Stream(Http2Connection& connection, std::int32_t id)
    : connection_(connection),
      id_(id),
      output_(translator().budget()),
      progress_at_(translator().now()) {}

Http2Stream::~Http2Stream() {
    note_sent(output_.size());
}

void Http2Stream::receive(std::string_view bytes) {
    if (ended_) return;
    progress_at_ = translator().now();
    on_data(bytes);
}

void Http2Stream::end_input() {
    if (!ended_) on_data_end();
}

void Http2Stream::write_data(std::string& out, std::size_t size) {
    output_.pop(out, size, translator().blocks());
    note_sent(size);
    progress_at_ = translator().now();
    on_sent();
}

// The memory is freed at once, because the reset may wait behind a socket that is full. A client
// resumes a stream that is refused, but it must not repeat a call that may have had an effect.
void Http2Stream::drop_if_stalled() {
    if (dropped_ || !stalled()) return;
    abandon();
    const bool resumable = output_.pool() == Pool::events;
    reset(resumable ? NGHTTP2_REFUSED_STREAM : NGHTTP2_ENHANCE_YOUR_CALM);
}

bool Http2Stream::stalled() const {
    const Duration idle = translator().now() - progress_at_;
    if (!output_.empty() && idle >= kScarceStallMax && translator().budget().full(output_.pool()))
        return true;
    const bool awaits_reader = !output_.empty() && output_.pool() != Pool::events;
    return ((!ended_ && awaits_input()) || awaits_reader) && idle >= kStallMax;
}

void Http2Stream::send_only_head(std::span<const nghttp2_nv> fields) {
    ended_ = true;
    nghttp2_submit_response(http2(), id_, fields.data(), fields.size(), nullptr);
    context().on_output();
}

void Http2Stream::send_head(std::span<const nghttp2_nv> fields) {
    const nghttp2_data_provider body{{.ptr = this}, provide};
    nghttp2_submit_response(http2(), id_, fields.data(), fields.size(), &body);
    context().on_output();
}

void Http2Stream::send_data(std::string bytes, Pool pool) {
    if (output_.empty()) progress_at_ = translator().now();
    if (pool == Pool::calls) connection_.unsent += bytes.size();
    output_.push(std::move(bytes), pool);
    resume();
}

void Http2Stream::end_output() {
    ended_ = true;
    resume();
}

void Http2Stream::reset(std::uint32_t code) {
    ended_ = dropped_ = true;
    note_sent(output_.size());
    output_.clear();
    nghttp2_submit_rst_stream(http2(), NGHTTP2_FLAG_NONE, id_, code);
    context().on_output();
}

bool Http2Stream::is_congested() const {
    return connection_.unsent >= translator().budget().connection_bytes_max();
}

void Http2Stream::note_sent(std::uint64_t bytes) {
    if (output_.pool() == Pool::calls) connection_.unsent -= bytes;
}

void Http2Stream::resume() {
    if (std::exchange(deferred_, false)) nghttp2_session_resume_data(http2(), id_);
    context().on_output();
}

ssize_t Http2Stream::provide(nghttp2_session*, std::int32_t, std::uint8_t*, std::size_t room,
                             std::uint32_t* flags, nghttp2_data_source* source, void*) {
    return static_cast<Http2Stream*>(source->ptr)->announce_data(room, *flags);
}

// Returns the size of the next DATA frame. libnghttp2 calls write_data() directly afterwards.
ssize_t Http2Stream::announce_data(std::size_t room, std::uint32_t& flags) {
    deferred_ = dropped_ || (output_.empty() && !ended_);
    if (deferred_) return NGHTTP2_ERR_DEFERRED;
    const std::size_t size = std::min<std::uint64_t>(output_.size(), room);
    flags |= NGHTTP2_DATA_FLAG_NO_COPY;
    if (size == output_.size() && ended_) {
        flags |= NGHTTP2_DATA_FLAG_EOF;
        if (submit_trailers()) flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
    }
    return static_cast<ssize_t>(size);
}

}  // namespace raftbus::etcd
