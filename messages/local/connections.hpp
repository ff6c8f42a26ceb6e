// SPDX-License-Identifier: MPL-2.0
// connections: what the bus and the actors of one node say to each other about connections: those
// to peers, those of clients with the messages on them, the thread that serves them all, and the
// orderly stop.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/fields.hpp"
#include "base/types.hpp"

namespace raftbus {

// ---- connections to peers, and the orderly stop

// bus -> election, replicator, gateway: Reports a new connection to another node.
struct PeerUp {
    NodeId peer;  // The other node.
    RAFTBUS_FIELDS(PeerUp, peer);
};
// bus -> election, replicator, gateway: Reports a broken connection to another node. If that node
// was the leader, an election can start before the election timeout.
struct PeerLost {
    NodeId peer;  // The other node.
    RAFTBUS_FIELDS(PeerLost, peer);
};
// bus -> replicator, gateway: Reports that a slow link carries bytes between this node and another
// one. Heartbeats and replies wait behind those bytes, so their absence proves no failure or loss.
struct PeerBusy {
    NodeId peer;            // The other node.
    bool incoming = false;  // Whether the bytes come from that node, instead of going to it.
    RAFTBUS_FIELDS(PeerBusy, peer, incoming);
};
// bus -> election, gateway, state machine: Announces that the node is shutting down. First,
// election hands the leadership over. Then the gateway answers the requests that it can finish
// soon. Finally, the state machine saves the user's machine, if the program has one.
struct Stop {
    RAFTBUS_FIELDS(Stop);
};
// election, gateway, state machine -> bus: Confirms that an actor is ready for the shutdown.
struct Stopped {
    RAFTBUS_FIELDS(Stopped);
};

// ---- clients' messages

// Why a client's message is no request.
enum class ClientFault : std::uint8_t {
    none,
    no_body,      // no empty frame, no body after it, or more than one frame after it
    frames,       // more than kClientFramesMax frames
    bytes,        // more than twice the limit of one frame
    route_bytes,  // more than kRouteBytesMax before the body
    routing_id,   // it has a routing id that the node did not give it
    parcel,       // its body begins like a parcel, but is malformed
    answered,     // A translator has answered the client. The body is a client::AnsweredCall.
};
// One request of a client, or one reply. `route` is every frame up to and including the first empty
// one, packed; the reply carries it unchanged.
struct ClientFrame {
    SharedBytes route;
    std::optional<SharedBytes> body;  // nullopt: `fault` says why
    ClientFault fault = ClientFault::none;
    // The key that its sender has proved, or a credential (messages/auth/credential.hpp). It is
    // empty if the request came by a plain port.
    SharedBytes public_key = {};
    RAFTBUS_FIELDS(ClientFrame, route, body, fault, public_key);
};
// bus -> gateway: Delivers the requests that clients have sent.
struct ClientRequests {
    // The requests since the previous message, each with its return route.
    std::vector<ClientFrame> frames;
    RAFTBUS_FIELDS(ClientRequests, frames);
};
// gateway -> bus: Hands over replies for sending to clients.
struct ClientReplies {
    std::vector<ClientFrame> frames;  // The replies, each with the route to its client.
    RAFTBUS_FIELDS(ClientReplies, frames);
};

// ---- clients' connections

// How much of its replies one client has read.
struct TakenReplies {
    SharedBytes client;       // its connection: the first frame of its routes, packed
    std::uint64_t bytes = 0;  // since the last message
    RAFTBUS_FIELDS(TakenReplies, client, bytes);
};
// bus -> gateway: Reports how much of its long replies a client has read. The gateway limits the
// unread replies of each client.
struct RepliesTaken {
    std::vector<TakenReplies> clients;  // The bytes that have left the process, by client.
    RAFTBUS_FIELDS(RepliesTaken, clients);
};
// bus -> gateway: Reports the number of client connections.
struct ClientsConnected {
    std::uint64_t connected = 0;  // The number of open connections.
    std::uint64_t refused = 0;    // The number of connections that were refused since the start.
    // The connections that have probably closed since the previous message. Each is the packed
    // first frame of its routes.
    std::vector<SharedBytes> closed = {};
    RAFTBUS_FIELDS(ClientsConnected, connected, refused, closed);
};

// ---- the thread

// bus -> gateway: Reports the longest turn of the main thread so far. During one actor's turn, the
// thread does nothing else and sends no heartbeats.
struct LongestTurn {
    std::uint64_t took_us = 0;  // The CPU time of the turn, in microseconds.
    std::string what;           // The actor and the message of that turn.
    RAFTBUS_FIELDS(LongestTurn, took_us, what);
};

// ---- what is known of peers

// A member that this node has no working connection to, and the reason as far as it is known.
struct UnreachablePeer {
    NodeId peer;
    std::string why;  // "connection refused"
    RAFTBUS_FIELDS(UnreachablePeer, peer, why);
};
// bus -> gateway: Reports a change in the list of unreachable members.
struct PeersUnreachable {
    std::vector<UnreachablePeer> peers;  // All unreachable members, each with the reason.
    RAFTBUS_FIELDS(PeersUnreachable, peers);
};

// bus -> replicator, gateway: Reports the versions and the cluster of a peer. The values are the
// peer's own claims.
struct PeerSpeaks {
    NodeId peer;               // The other node.
    std::uint32_t oldest = 1;  // The oldest cluster version that the peer supports.
    std::uint32_t newest = 1;  // The newest cluster version that the peer supports.
    // The ID of the peer's cluster, or 0 if the peer does not know it yet.
    std::uint64_t cluster = 0;
    RAFTBUS_FIELDS(PeerSpeaks, peer, oldest, newest, cluster);
};
// bus -> replicator: Reports that a peer considers this node removed. The peer refuses its
// connections.
struct RemovalTold {
    LogIndex index;  // The index of the configuration that has removed this node.
    NodeId by;       // The peer that has refused the connection.
    RAFTBUS_FIELDS(RemovalTold, index, by);
};
// bus -> replicator: Reports that a peer does not recognize this node. The peer knows it by another
// data directory, or belongs to another cluster.
struct KeptOut {
    NodeId by;  // The peer that has refused the connection.
    RAFTBUS_FIELDS(KeptOut, by);
};

}  // namespace raftbus
