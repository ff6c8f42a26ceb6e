// SPDX-License-Identifier: MPL-2.0
#include "bus/port_limit.hpp"

#include <fmt/format.h>
#include <linux/filter.h>
#include <sys/socket.h>

#include <cstring>

#include "bus/open_files.hpp"
#include "messages/check.hpp"
#include "process/clock.hpp"

namespace raftbus {

PortLimit::PortLimit(zmq::context_t& context, std::string whose, Marks marks,
                     Complaints& complaints)
    : whose_(std::move(whose)),
      marks_(marks),
      complaints_(complaints),
      monitor_(context, zmq::socket_type::pair, [this](const Frames& event) { take(event); }) {
    CHECK(marks.reopened_at <= marks.closed_at);
}

void PortLimit::guard(zmq::socket_t& socket, int events, OnEvent on_event) {
    guarded_ = &socket;
    wanted_ = events;
    on_event_ = std::move(on_event);
    events |=
        ZMQ_EVENT_LISTENING | ZMQ_EVENT_ACCEPTED | ZMQ_EVENT_ACCEPT_FAILED | ZMQ_EVENT_DISCONNECTED;
    const std::string address = "inproc://monitor." + whose_;
    if (zmq_socket_monitor(socket.handle(), address.c_str(), events) != 0) throw zmq::error_t();
    monitor_.socket().connect(address);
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
    if (kind == ZMQ_EVENT_LISTENING) listener_ = value;
    if (kind == ZMQ_EVENT_DISCONNECTED) open_.erase(value);
    if (kind == ZMQ_EVENT_ACCEPT_FAILED) shut(std::strerror(value));
    if (kind == ZMQ_EVENT_ACCEPTED) {
        open_.insert(value);
        if (open_.size() >= marks_.closed_at)
            shut(fmt::format("{} connections are open", open_.size()));
    }
    if (kind & wanted_) on_event_(kind, value);
}

// With a filter that passes nothing, the kernel drops attempts to connect; open connections do not
// notice. Unbinding, which is libzmq's own way, would end them all.
void PortLimit::shut(std::string_view why) {
    if (shut_ || listener_ < 0) return;
    sock_filter nothing = BPF_STMT(BPF_RET | BPF_K, 0);
    const sock_fprog program{1, &nothing};
    shut_ = setsockopt(listener_, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof program) == 0;
    complaints_.say(LogLevel::error, "port shut to " + whose_,
                    fmt::format("closed the {}' port to new connections until some have left: "
                                "{}; raise the limit of open files (ulimit -n, LimitNOFILE)",
                                whose_, why),
                    steady_now());
}

void PortLimit::look(Moment now) {
    constexpr std::uint64_t kFreeToReopen = 16;  // files
    if (!shut_ || open_.size() > marks_.reopened_at) return;
    if (open_files() > open_files_limit() - kFreeToReopen) return;
    const int unused = 0;
    if (setsockopt(listener_, SOL_SOCKET, SO_DETACH_FILTER, &unused, sizeof unused) != 0) return;
    shut_ = false;
    complaints_.say(LogLevel::info, "port open to " + whose_,
                    fmt::format("further {} may connect again", whose_), now);
}

}  // namespace raftbus
