// SPDX-License-Identifier: MPL-2.0
#include "bus/peers/link.hpp"

#include <cstring>

#include "base/os/clock.hpp"
#include "base/os/monitor.hpp"
#include "bus/peers/endpoint.hpp"
#include "messages/auth/curve.hpp"

namespace raftbus {
namespace {

constexpr int kLinkEvents = ZMQ_EVENT_CONNECT_DELAYED | ZMQ_EVENT_CONNECT_RETRIED |
                            ZMQ_EVENT_CONNECTED | ZMQ_EVENT_CLOSED | ZMQ_EVENT_DISCONNECTED |
                            ZMQ_EVENT_HANDSHAKE_SUCCEEDED | ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL |
                            ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL | ZMQ_EVENT_HANDSHAKE_FAILED_AUTH;
constexpr FrameLimits kAnswerLimits{.frames_max = kAnswerFramesMax, .bytes_max = kAnswerBytesMax};
constexpr std::size_t kAnswersPerCheck = 10'000;

}  // namespace

PeerLink::PeerLink(zmq::context_t& context, RelayLanes* relay, const Member& peer, Target target,
                   auth::ClientKey key, const LinkOptions& options, std::string preamble,
                   LinkEvents& events)
    : context_(context),
      relay_(relay),
      peer_(peer),
      target_(std::move(target)),
      key_(std::move(key)),
      options_(options),
      preamble_(std::move(preamble)),
      events_(events) {
    open();
}

PeerLink::~PeerLink() {
    close();
}

void PeerLink::open() try {
    relayed_ = target_.tunnel ? target_.tunnel->relayed_link() : 0;
    CHECK(relayed_ == 0 || relay_ != nullptr);
    if (relayed_)
        relay_->bus().send(RelayNote::connect, relayed_);
    else
        open_socket();
    failed_ = false;
    in_vain_ = rejected_ = false;
    stirred_ = true;
} catch (const zmq::error_t&) {
    close();
    throw;
}

void PeerLink::open_socket() {
    socket_ = zmq::socket_t(context_, zmq::socket_type::dealer);
    socket_.set(zmq::sockopt::linger, 0);
    // Nothing is queued for a peer that is not connected: it would arrive stale.
    socket_.set(zmq::sockopt::immediate, true);
    socket_.set(zmq::sockopt::sndhwm, options_.messages_waiting_max);
    // If a connection breaks while libzmq waits for room in its receive queue, the next heartbeat
    // ends the process (libzmq issues 3937, 4767): so the queue has no limit. A program that is not
    // a peer is not sent more than hear_answers() reads.
    socket_.set(zmq::sockopt::rcvhwm, 0);
    socket_.set(zmq::sockopt::maxmsgsize, std::int64_t{kAnswerBytesMax});
    socket_.set(zmq::sockopt::ipv6, address().contains('['));
    socket_.set(zmq::sockopt::heartbeat_ivl, milliseconds_of(options_.heartbeat));
    socket_.set(zmq::sockopt::heartbeat_timeout, milliseconds_of(options_.heartbeat_timeout));
    socket_.set(zmq::sockopt::connect_timeout, milliseconds_of(options_.connect_timeout));
    socket_.set(zmq::sockopt::reconnect_ivl, milliseconds_of(options_.reconnect));
    socket_.set(zmq::sockopt::reconnect_ivl_max, milliseconds_of(options_.reconnect_max));
    socket_.set(zmq::sockopt::handshake_ivl, milliseconds_of(options_.handshake_timeout));

    monitor_ = zmq::socket_t(context_, zmq::socket_type::pair);
    monitor_socket(socket_, kLinkEvents, monitor_);
    connect_with(socket_, key_);
    socket_.connect(target_.tunnel ? target_.tunnel->endpoint() : address());
}

void PeerLink::close() {
    if (relayed_) relay_->bus().send(RelayNote::disconnect, std::exchange(relayed_, 0));
    if (socket_.handle() != nullptr) zmq_socket_monitor(socket_.handle(), nullptr, 0);
    monitor_.close();
    socket_.close();
}

void PeerLink::rebuild(Moment now) {
    close();
    lose();
    last_sign_ = now;
    open();
}

std::string PeerLink::trouble() const {
    if (up_) return {};
    const std::string of_tunnel = target_.tunnel ? target_.tunnel->trouble() : "";
    return of_tunnel.empty() ? std::string(trouble_) : of_tunnel;
}

SendResult PeerLink::send(Frames& message) {
    message[0] = copied_frame(preamble_);
    if (!relayed_) return send_frames(socket_, message);
    if (!up_) {
        message.clear();
        return SendResult::full;
    }
    relay_->bus().send(RelayNote::outgoing, relayed_, message);
    return SendResult::sent;
}

bool PeerLink::check(Moment now) {
    if (up_ || stirred_) last_sign_ = now;
    stirred_ = false;
    return failed_ || now - last_sign_ >= options_.rebuild_after;
}

void PeerLink::hear_answers() {
    if (socket_.handle() == nullptr) return;
    Frames frames;
    for (std::size_t i = 0; i < kAnswersPerCheck; ++i) {
        if (receive_frames(socket_, frames, kAnswerLimits) == Receipt::nothing) return;
        events_.on_peer_answer(peer_.node, frames);
    }
}

// The relay reports what the monitor of a socket would.
void PeerLink::on_relay_note(RelayNote note, Frames& frames) {
    if (note == RelayNote::dialled) on_monitor_event(ZMQ_EVENT_CONNECTED);
    if (note == RelayNote::up) on_monitor_event(ZMQ_EVENT_HANDSHAKE_SUCCEEDED);
    if (note == RelayNote::garbled) on_monitor_event(ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL);
    if (note == RelayNote::lost) on_monitor_event(ZMQ_EVENT_DISCONNECTED);
    if (note != RelayNote::link_answer) return;
    frames.erase(frames.begin());
    events_.on_peer_answer(peer_.node, frames);
}

bool PeerLink::take(std::size_t bound) {
    if (relayed_) return false;
    Frames frames;
    for (std::size_t i = 0; i < bound; ++i) {
        if (!receive_frames(monitor_, frames)) return false;
        std::uint16_t event = 0;
        CHECK(frames[0].size() >= sizeof event);
        std::memcpy(&event, frames[0].data(), sizeof event);
        on_monitor_event(event);
    }
    return true;
}

void PeerLink::on_monitor_event(std::uint16_t event) {
    stirred_ = true;
    switch (event) {
        case ZMQ_EVENT_CONNECT_DELAYED:
            connecting_ = steady_now();
            break;
        case ZMQ_EVENT_CONNECTED:
            connecting_.reset();
            trouble_ = key_ ? "the handshake does not complete: the peer is unresponsive, or has a "
                              "different credential or none"
                            : "the handshake does not complete: the peer is unresponsive, is "
                              "another program, or requires encryption";
            break;
        case ZMQ_EVENT_CLOSED:
            trouble_ = connect_trouble();
            connecting_.reset();
            closed_ = true;
            in_vain_ = true;
            break;
        case ZMQ_EVENT_CONNECT_RETRIED:
            // The attempt failed before it had a socket.
            if (!std::exchange(closed_, false)) trouble_ = "its host name cannot be resolved";
            break;
        case ZMQ_EVENT_HANDSHAKE_SUCCEEDED:
            up_ = true;
            events_.on_peer_up(peer_.node);
            break;
        case ZMQ_EVENT_DISCONNECTED:
            if (up_) trouble_ = "the connection was lost";
            rejected_ = !up_;
            closed_ = true;
            lose();
            break;
        case ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL:
        case ZMQ_EVENT_HANDSHAKE_FAILED_AUTH:
            trouble_ = event == ZMQ_EVENT_HANDSHAKE_FAILED_AUTH
                           ? "it rejects this node's credential: see raftbus keys list"
                           : options_.advice.not_a_peer;
            failed_ = rejected_ = true;
            lose();
            break;
        default:
            break;  // only a sign of life
    }
}

// libzmq does not report the error of connect(), so it is guessed from how long the attempt took.
std::string_view PeerLink::connect_trouble() const {
    // It failed at once: on this machine that is a refusal; elsewhere there may also be no route.
    if (!connecting_)
        return is_loopback(address()) ? "connection refused"
                                      : "connection refused, or no route to it";
    const bool slow = steady_now() - *connecting_ >= options_.connect_timeout * 9 / 10;
    return slow ? "no answer: the host is down or unreachable" : "connection refused";
}

void PeerLink::lose() {
    if (!up_) return;
    up_ = false;
    events_.on_peer_lost(peer_.node);
}

}  // namespace raftbus
