// SPDX-License-Identifier: MPL-2.0
#include "etcd/relay/zmtp_session.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"

namespace raftbus::etcd {
namespace {

// A greeting has a signature of 10 bytes, two bytes of the version, the mechanism, and zeros.
constexpr std::size_t kZmtpGreetingBytes = 64, kZmtpVersionAt = 10, kZmtpMechanismAt = 12;
constexpr std::string_view kZmtpGreeting{"\xff\0\0\0\0\0\0\0\0\x7f\x03\x01NULL\0", 17};
constexpr std::size_t kZmtpPingTtlBytes = 2, kZmtpPingContextBytesMax = 16;

void append_zmtp_header(std::string& out, std::uint8_t flags, std::uint64_t size) {
    const bool is_long = size > UINT8_MAX;
    out += static_cast<char>(is_long ? flags | FrameScanner::kLong : flags);
    for (int shift = is_long ? 56 : 0; shift >= 0; shift -= 8)
        out += static_cast<char>(size >> shift);
}

// The name of a command or a property follows its length.
std::string zmtp_name(std::string_view name) {
    return static_cast<char>(name.size()) + std::string(name);
}

}  // namespace

ZmtpSession::ZmtpSession(Role role, Limits limits, Handlers handlers)
    : limits_(limits), handlers_(std::move(handlers)), commands_(kZmtpGreeting) {
    commands_.resize(kZmtpGreetingBytes);
    // The length of a property's value has four bytes.
    queue_command("READY", zmtp_name("Socket-Type") + std::string(3, '\0') +
                               zmtp_name(role == Role::dealer ? "DEALER" : "ROUTER"));
}

// ---- input

bool ZmtpSession::receive(std::string_view bytes) {
    if (greeting_.size() < kZmtpGreetingBytes && !take_greeting(bytes)) return false;
    for (;;) {
        if (in_frame_) {
            zmq::message_t& frame = incoming_.back();
            const std::size_t missing = scanner_.body_left();
            const std::size_t copied =
                bytes.copy(frame.data<char>() + (frame.size() - missing), missing);
            if (copied == missing && !end_frame()) return false;
        }
        const FrameScanner::Found found = scanner_.scan(bytes);
        if (found == FrameScanner::Found::nothing) return true;
        if (found == FrameScanner::Found::header && !begin_frame()) return false;
    }
}

// Another protocol shows in its first byte, so its sender does not wait for a timeout.
bool ZmtpSession::take_greeting(std::string_view& bytes) {
    const std::string_view part = bytes.substr(0, kZmtpGreetingBytes - greeting_.size());
    greeting_ += part;
    bytes.remove_prefix(part.size());
    if (!greeting_.empty() && greeting_.front() != kZmtpGreeting.front()) return false;
    return greeting_.size() < kZmtpGreetingBytes ||
           (greeting_[kZmtpVersionAt] >= kZmtpGreeting[kZmtpVersionAt] &&
            std::string_view(greeting_)
                .substr(kZmtpMechanismAt)
                .starts_with(kZmtpGreeting.substr(kZmtpMechanismAt)));
}

// libzmq may send a PING or a PONG between two frames of a message.
bool ZmtpSession::begin_frame() {
    const std::uint64_t size = scanner_.body_left();
    const bool is_command = (scanner_.flags() & FrameScanner::kCommand) != 0;
    if ((!ready_ && !is_command) || size > limits_.frame_bytes_max) return false;
    incoming_bytes_ += size;
    if (incoming_.size() >= limits_.message.frames_max ||
        incoming_bytes_ > limits_.message.bytes_max)
        return false;
    incoming_.emplace_back(size);
    in_frame_ = true;
    return true;
}

bool ZmtpSession::end_frame() {
    in_frame_ = false;
    if ((scanner_.flags() & FrameScanner::kCommand) != 0) {
        const bool valid = take_command(view_of(incoming_.back()));
        incoming_bytes_ -= incoming_.back().size();
        incoming_.pop_back();
        return valid;
    }
    if ((scanner_.flags() & FrameScanner::kMore) != 0) return true;
    handlers_.on_message(incoming_);
    incoming_.clear();
    incoming_bytes_ = 0;
    return true;
}

bool ZmtpSession::take_command(std::string_view command) {
    if (!ready_) {
        ready_ = command.starts_with(zmtp_name("READY"));
        if (ready_) handlers_.on_ready();
        return ready_;
    }
    const std::string ping = zmtp_name("PING");
    if (!command.starts_with(ping)) return true;
    if (command.size() < ping.size() + kZmtpPingTtlBytes) return false;
    // Any command is a sign of life, so an end that does not read cannot make commands pile up.
    if (commands_.empty())
        queue_command("PONG",
                      command.substr(ping.size() + kZmtpPingTtlBytes, kZmtpPingContextBytesMax));
    return true;
}

// ---- output

void ZmtpSession::queue_command(std::string_view name, std::string_view data) {
    const std::string body = zmtp_name(name) + std::string(data);
    append_zmtp_header(commands_, FrameScanner::kCommand, body.size());
    commands_ += body;
}

void ZmtpSession::ping() {
    CHECK(ready_);
    queue_command("PING", std::string(kZmtpPingTtlBytes, '\0'));
}

bool ZmtpSession::send(Frames message) {
    CHECK(message.size() > 1, "a message has a routing id and at least one frame");
    if (!ready_ || waiting_.size() >= limits_.messages_waiting_max) return false;
    waiting_.push_back(std::move(message));
    return true;
}

bool ZmtpSession::has_output() const {
    return !header_left_.empty() || !body_left_.empty() || next_frame_ < outgoing_.size() ||
           !commands_.empty() || !waiting_.empty();
}

std::size_t ZmtpSession::produce(std::span<char> room) {
    std::size_t size = 0;
    while (size < room.size() && (!header_left_.empty() || !body_left_.empty() || next_piece())) {
        std::string_view& left = header_left_.empty() ? body_left_ : header_left_;
        const std::size_t copied = left.copy(&room[size], room.size() - size);
        left.remove_prefix(copied);
        size += copied;
    }
    return size;
}

// Selects the next frame, or the commands. Returns false if nothing waits.
bool ZmtpSession::next_piece() {
    if (next_frame_ == outgoing_.size()) {
        outgoing_.clear();
        next_frame_ = 0;
        if (!commands_.empty()) {
            header_ = std::exchange(commands_, {});
            header_left_ = header_;
            return true;
        }
        if (waiting_.empty()) return false;
        outgoing_ = std::move(waiting_.front());
        waiting_.pop_front();
        next_frame_ = 1;
    }
    body_left_ = view_of(outgoing_[next_frame_++]);
    header_.clear();
    append_zmtp_header(header_, next_frame_ < outgoing_.size() ? FrameScanner::kMore : 0,
                       body_left_.size());
    header_left_ = header_;
    return true;
}

}  // namespace raftbus::etcd
