// SPDX-License-Identifier: MPL-2.0
#include "bus/clients/client_gate.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "messages/check.hpp"
#include "process/clock.hpp"

namespace raftbus {
namespace {

constexpr const char* kZap = "inproc://zeromq.zap.01";
constexpr const char* kDomain = "clients";
constexpr int kHandshakeMs = 2'000;
constexpr Duration kSettled = std::chrono::milliseconds(2 * kHandshakeMs);
constexpr int kHandshakeFailed = ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL |
                                 ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL |
                                 ZMQ_EVENT_HANDSHAKE_FAILED_AUTH;
constexpr int kMonitored =
    ZMQ_EVENT_ACCEPTED | ZMQ_EVENT_DISCONNECTED | ZMQ_EVENT_HANDSHAKE_SUCCEEDED | kHandshakeFailed;
constexpr std::size_t kQuestionFrames = 2;  // version and request id are echoed

// The port opens again when half of the connections that are not served have left.
PortLimit::Marks marks_of(const ClientPortOptions& options) {
    const std::size_t accepted = std::max(options.accepted_max, options.connections_max);
    return {accepted, accepted - (accepted - options.connections_max + 1) / 2};
}

}  // namespace

ClientGate::ClientGate(zmq::context_t& context, const ClientPortOptions& options,
                       Complaints& complaints)
    : max_(options.connections_max),
      complaints_(complaints),
      count_(max_, kSettled),
      questions_(context, zmq::socket_type::rep,
                 [this](const Frames& question) { answer(question); }),
      limit_(context, "clients", marks_of(options), complaints) {
    questions_.socket().bind(kZap);
}

void ClientGate::guard(zmq::socket_t& socket) {
    socket.set(zmq::sockopt::handshake_ivl, kHandshakeMs);
    socket.set(zmq::sockopt::zap_domain, kDomain);
    limit_.guard(socket, kMonitored, [this](int kind, int value) { on_event(kind, value); });
}

void ClientGate::close() {
    limit_.close();
    questions_.socket().close();
}

void ClientGate::answer(const Frames& question) {
    CHECK(question.size() >= kQuestionFrames, "libzmq asks as its specification says");
    const Moment now = steady_now();
    const bool admitted = count_.admit(now);
    if (!admitted)
        complaints_.say(LogLevel::warning, "too many clients",
                        fmt::format("refused a client: {} are connected, which is the limit "
                                    "(--connections-max)",
                                    max_),
                        now);
    Frames reply;
    for (std::size_t i = 0; i < kQuestionFrames; ++i)
        reply.push_back(copied_frame(view_of(question[i])));
    for (const std::string_view part : {admitted ? "200" : "300", "", "", ""})
        reply.push_back(copied_frame(part));
    send_frames(questions_.socket(), reply);
    questions_.set_ready(true);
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
        complaints_.say(LogLevel::warning, "older protocol",
                        "cut off a client that speaks ZMTP 1.0 or 2.0, or is not a ZeroMQ program: "
                        "this node speaks ZMTP 3 (libzmq 4.0 and later; docs/protocol.md)",
                        now);
    else if (shaken_hands_ > 0)
        --shaken_hands_;
    count_.closed(fd);
}

void ClientGate::heard(const zmq::message_t& frame) {
    if (!count_.wonders()) return;
    const int fd = zmq_msg_get(const_cast<zmq::message_t&>(frame).handle(), ZMQ_SRCFD);
    if (fd >= 0) count_.heard(fd);
}

}  // namespace raftbus
