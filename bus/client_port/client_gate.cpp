// SPDX-License-Identifier: MPL-2.0
#include "bus/client_port/client_gate.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "base/os/clock.hpp"

namespace raftbus {
namespace {

constexpr int kHandshakeMs = 2'000;
constexpr Duration kSettled = std::chrono::milliseconds(2 * kHandshakeMs);
constexpr int kHandshakeFailed = ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL |
                                 ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL |
                                 ZMQ_EVENT_HANDSHAKE_FAILED_AUTH;
constexpr int kMonitored =
    ZMQ_EVENT_ACCEPTED | ZMQ_EVENT_DISCONNECTED | ZMQ_EVENT_HANDSHAKE_SUCCEEDED | kHandshakeFailed;

// The port opens again when half of the connections that are not served have left.
PortLimit::Marks marks_of(const ClientPortOptions& options) {
    const std::size_t accepted = std::max(options.accepted_max, options.connections_max);
    return {accepted, accepted - (accepted - options.connections_max + 1) / 2};
}

}  // namespace

ClientGate::ClientGate(zmq::context_t& context, const ClientPortOptions& options, KnownKeys& keys,
                       Complaints& complaints)
    : max_(options.connections_max),
      keys_(keys),
      complaints_(complaints),
      count_(max_, kSettled),
      limit_(context, "client", marks_of(options),
             {options.connections_per_address_max, options.handshakes_per_second}, keys,
             complaints) {}

void ClientGate::guard(zmq::socket_t& socket, Zap& zap) {
    socket.set(zmq::sockopt::handshake_ivl, kHandshakeMs);
    zap.guard(socket, "clients", std::bind_front(&ClientGate::judge, this));
    limit_.guard(socket, kMonitored, [this](int kind, int value) { on_event(kind, value); });
}

Zap::Verdict ClientGate::judge(const std::string& address, const std::string& key) {
    const Moment now = steady_now();
    if (const std::string why = key.empty() ? "" : keys_.refusal(key); !why.empty()) {
        keys_.complain("client", address, why);
        limit_.visitors().stranger_at(address, now);
    }
    if (count_.admit(now)) return Zap::Verdict::admit;
    complaints_.say(
        LogLevel::warning, "too many clients",
        fmt::format("refused a client: the limit of {} connections is reached (--connections-max)",
                    max_),
        now);
    return Zap::Verdict::later;
}

void ClientGate::on_event(int kind, int value) {
    if (kind == ZMQ_EVENT_ACCEPTED)
        count_.accepted(value, steady_now());
    else if (kind == ZMQ_EVENT_DISCONNECTED)
        on_disconnected(value, steady_now());
    else if (kind == ZMQ_EVENT_HANDSHAKE_SUCCEEDED)
        ++shaken_hands_;
    else
        failed_ = true;
}

// libzmq silently closes connections that speak ZMTP 1.0 or 2.0, since ZAP does not cover them. Of
// all others it has reported a successful handshake, or a failure just before the end.
void ClientGate::on_disconnected(int fd, Moment now) {
    const bool told =
        std::exchange(failed_, false) || count_.served(fd) || shaken_hands_ > count_.all_served();
    if (!told)
        complaints_.say(
            LogLevel::warning, "older protocol",
            "disconnected a client that uses ZMTP 1.0 or 2.0, or is not a ZeroMQ program; this "
            "node requires ZMTP 3 (libzmq 4.0 or later; docs/reference/protocol.md)",
            now);
    else if (shaken_hands_ > 0)
        --shaken_hands_;
    count_.closed(fd);
    closed_.closed(fd, now);
}

std::string_view ClientGate::heard(const zmq::message_t& frame) {
    if (!keys_ && !count_.wonders()) return {};
    const int fd = zmq_msg_get(const_cast<zmq::message_t&>(frame).handle(), ZMQ_SRCFD);
    if (count_.wonders()) count_.heard(fd);
    if (!keys_) return {};
    const std::string_view key = Zap::key_of(frame);
    limit_.visitors().heard(fd, key);
    return key;
}

}  // namespace raftbus
