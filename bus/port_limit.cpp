// SPDX-License-Identifier: MPL-2.0
#include "bus/port_limit.hpp"

#include <fmt/format.h>
#include <linux/filter.h>
#include <sys/socket.h>

#include <algorithm>
#include <cstring>

#include "base/check.hpp"
#include "base/os/clock.hpp"
#include "base/os/monitor.hpp"
#include "bus/open_files.hpp"

namespace raftbus {

PortLimit::PortLimit(zmq::context_t& context, const std::string& whom, Marks marks,
                     Visitors::Limits each, KnownKeys& keys, Complaints& complaints)
    : whose_(whom + "s"),
      marks_(marks),
      complaints_(complaints),
      visitors_(whom, each, keys),
      monitor_(context, zmq::socket_type::pair, [this](const Frames& event) { take(event); }) {
    CHECK(marks.reopened_at <= marks.closed_at);
}

void PortLimit::guard(zmq::socket_t& socket, int events, OnEvent on_event) {
    guarded_ = &socket;
    wanted_ = events;
    on_event_ = std::move(on_event);
    events |= Visitors::kEvents | ZMQ_EVENT_ACCEPT_FAILED | ZMQ_EVENT_CLOSED;
    monitor_socket(socket, events, monitor_.socket());
}

void PortLimit::close() {
    if (guarded_ != nullptr && guarded_->handle() != nullptr)
        zmq_socket_monitor(guarded_->handle(), nullptr, 0);
    monitor_.socket().close();
}

void PortLimit::take(const Frames& event) {
    std::uint16_t kind = 0;
    std::int32_t value = 0;
    CHECK(event[0].size() >= sizeof kind + sizeof value);
    std::memcpy(&kind, event[0].data(), sizeof kind);
    std::memcpy(&value, static_cast<const char*>(event[0].data()) + sizeof kind, sizeof value);
    constexpr std::string_view kRaise = "raise the open file limit (ulimit -n, LimitNOFILE)";
    const Moment now = steady_now();
    if (kind == ZMQ_EVENT_ACCEPTED && shut_ && !filtered_)
        visitors_.reject(value);
    else
        visitors_.on_event(kind, value, now);
    if (kind == ZMQ_EVENT_LISTENING) listeners_.insert(value);
    if (kind == ZMQ_EVENT_CLOSED) {  // with all its connections, which are not reported
        listeners_.erase(value);
        for (const int fd : std::exchange(open_, {}))
            visitors_.on_event(ZMQ_EVENT_DISCONNECTED, fd, now);
        shut_ = false;
    }
    if (kind == ZMQ_EVENT_DISCONNECTED) open_.erase(value);
    if (kind == ZMQ_EVENT_ACCEPT_FAILED) shut(fmt::format("{}; {}", std::strerror(value), kRaise));
    if (kind == ZMQ_EVENT_ACCEPTED) {
        open_.insert(value);
        if (open_.size() >= marks_.closed_at)
            shut(fmt::format("{} connections are open; {}", open_.size(), kRaise));
        if (visitors_.overrun(now)) shut("too many handshakes at once (--handshakes-per-second)");
    }
    if (kind & wanted_) on_event_(kind, value);
}

// With a filter that passes nothing, the kernel drops attempts to connect; open connections do not
// notice. Unbinding, which is libzmq's own way, would end them all. Newer kernels allow the filter
// only with CAP_NET_ADMIN. Without it, take() closes each connection that libzmq accepts.
void PortLimit::shut(std::string_view why) {
    if (shut_ || listeners_.empty()) return;
    sock_filter nothing = BPF_STMT(BPF_RET | BPF_K, 0);
    const sock_fprog program{1, &nothing};
    shut_ = true;
    filtered_ = std::ranges::all_of(listeners_, [&](int listener) {
        return setsockopt(listener, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof program) == 0;
    });
    complaints_.say(
        LogLevel::error, "port shut to " + whose_,
        fmt::format("the port for {} temporarily rejects new connections: {}", whose_, why),
        steady_now());
}

void PortLimit::look(Moment now) {
    constexpr std::uint64_t kFreeToReopen = 16;  // files
    visitors_.look(now);
    if (!shut_ || visitors_.overrun(now) || open_.size() > marks_.reopened_at) return;
    if (open_files() > open_files_limit() - kFreeToReopen) return;
    const int unused = 0;
    for (const int listener : listeners_)
        setsockopt(listener, SOL_SOCKET, SO_DETACH_FILTER, &unused, sizeof unused);
    shut_ = false;
    complaints_.say(LogLevel::info, "port open to " + whose_,
                    fmt::format("the port for {} accepts new connections again", whose_), now);
}

}  // namespace raftbus
