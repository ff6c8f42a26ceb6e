// SPDX-License-Identifier: MPL-2.0
#include "bus/workers/router.hpp"

#include <cstring>

namespace raftbus {
namespace {
constexpr const char* kPeerInbox = "inproc://peers";
}

bool Router::stays_a_value(const Envelope& envelope, const AnyMessage& message) const {
    if (!local_.serves(envelope.to.actor)) return false;
    return message.is<ClientRequests>() || message.is<ClientReplies>() ||
           message.is<StreamReplies>();
}

void Router::mail(const Envelope& envelope, const AnyMessage& message) {
    shared_.meters.of(envelope.to.actor).queued.fetch_add(1, std::memory_order_relaxed);
    outboxes_.send(envelope.to.actor, encode(envelope, message));
}

void Router::send(const Envelope& envelope, const AnyMessage& message) {
    const NodeId node = envelope.to.node;
    if (node != shared_.config.id) {
        CHECK(from_peers_too(message.type()), "a message for inside the node only");
        CHECK(peers_ != nullptr);
        peers_->send(node, encode(envelope, message));
    } else if (stays_a_value(envelope, message)) {
        local_.deliver(envelope, message);
    } else {
        mail(envelope, message);
    }
}

bool Router::take_from_peer(const Delivery& delivery) {
    const auto& [envelope, message] = delivery;
    if (local_.serves(envelope.to.actor)) return local_.deliver(envelope, message);
    mail(envelope, message);
    return true;
}

PeerPush::PeerPush(zmq::context_t& context) : socket_(context, zmq::socket_type::push) {
    socket_.set(zmq::sockopt::linger, 0);
    socket_.set(zmq::sockopt::sndhwm, 0);
    socket_.connect(kPeerInbox);
}

void PeerPush::send(NodeId peer, const EncodedMessage& message) {
    frames_.push_back(zmq::message_t(&peer.value, sizeof peer.value));
    append_frames(frames_, message);
    send_frames(socket_, frames_);
}

PeerInbox::PeerInbox(zmq::context_t& context, Forward forward)
    : Inlet(context, zmq::socket_type::pull, [forward = std::move(forward)](Frames& frames) {
          NodeId peer;
          CHECK(frames[0].size() == sizeof peer.value);
          std::memcpy(&peer.value, frames[0].data(), sizeof peer.value);
          forward(peer, frames);
      }) {
    socket().bind(kPeerInbox);
}

}  // namespace raftbus
