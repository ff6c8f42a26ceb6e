// SPDX-License-Identifier: MPL-2.0
// router: where a worker's messages go.
//
// Within the node every message goes to the receiver's mailbox, even if the same worker serves the
// receiver. Three kinds skip it when gateway and bus are on one worker, and stay values, since
// there is one for every few messages of clients: ClientRequests, ClientReplies and StreamReplies.
// They can overtake other messages between these two.
#pragma once

#include "bus/inlet.hpp"
#include "bus/shared.hpp"
#include "bus/workers/mailbox.hpp"

namespace raftbus {

// The worker, as its router sees it.
class LocalActors {
public:
    virtual ~LocalActors() = default;
    virtual bool serves(ActorName actor) const = 0;
    // Handles the message at once. The actor must be served here and not be handling another.
    // False: it comes from a peer or the bus, and the actor takes no messages of that type.
    virtual bool deliver(const Envelope& envelope, const AnyMessage& message) = 0;
};

// Sends messages to other nodes.
class PeerOutlet {
public:
    virtual ~PeerOutlet() = default;
    // Never blocks; a message that cannot be sent now is dropped.
    virtual void send(NodeId peer, const EncodedMessage& message) = 0;
};

class Router {
public:
    Router(NodeShared& shared, LocalActors& local, const Strand& strand)
        : shared_(shared), local_(local), outboxes_(shared.mailboxes, strand) {}

    // Must be called before anything is sent to another node.
    void set_peers(PeerOutlet& peers) { peers_ = &peers; }

    void send(const Envelope& envelope, const AnyMessage& message);
    // Delivers a peer's message to an actor of this node. False: the actor is served here, and
    // takes no messages of that type.
    bool take_from_peer(const Delivery& delivery);

private:
    bool stays_a_value(const Envelope& envelope, const AnyMessage& message) const;
    void mail(const Envelope& envelope, const AnyMessage& message);

    NodeShared& shared_;
    LocalActors& local_;
    Outboxes outboxes_;
    PeerOutlet* peers_ = nullptr;
};

// Sends from a worker without network sockets, through the one that has them.
class PeerPush final : public PeerOutlet {
public:
    explicit PeerPush(zmq::context_t& context);
    void send(NodeId peer, const EncodedMessage& message) override;

private:
    zmq::socket_t socket_;
    Frames frames_;
};

// Receives those messages, on the worker with the network sockets.
class PeerInbox final : public Inlet {
public:
    // In `message`, frame 0 is reserved for the preamble.
    using Forward = std::function<void(NodeId, Frames& message)>;
    PeerInbox(zmq::context_t& context, Forward forward);
};

}  // namespace raftbus
