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

#include "messages/bytes.hpp"
#include "messages/fields.hpp"
#include "messages/types.hpp"

namespace raftbus {

// ---- connections to peers, and the orderly stop

// bus -> election, replicator, gateway: this node is connected to the peer.
struct PeerUp {
    NodeId peer;
    RAFTBUS_FIELDS(PeerUp, peer);
};
// bus -> election, replicator, gateway: the connection to the peer was lost.
struct PeerLost {
    NodeId peer;
    RAFTBUS_FIELDS(PeerLost, peer);
};
// bus -> election, then gateway: the node is stopping. Election hands leadership over; the gateway
// answers the clients that it can answer soon.
struct Stop {
    RAFTBUS_FIELDS(Stop);
};
// election, gateway -> bus: done with that.
struct Stopped {
    RAFTBUS_FIELDS(Stopped);
};

// ---- clients' messages

// Why a client's message has no body.
enum class ClientFault : std::uint8_t {
    none,
    no_body,      // no empty frame, no body after it, or more than one frame after it
    frames,       // more than kClientFramesMax frames
    bytes,        // more than twice the limit of one frame
    route_bytes,  // more than kRouteBytesMax before the body
    routing_id,   // it has a key, but not a routing id that the node gave it
    parcel,       // its body begins like a parcel, but is malformed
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
// bus -> gateway: the requests that arrived since the last message.
struct ClientRequests {
    std::vector<ClientFrame> frames;
    RAFTBUS_FIELDS(ClientRequests, frames);
};
// gateway -> bus: replies, each to be sent back along its route.
struct ClientReplies {
    std::vector<ClientFrame> frames;
    RAFTBUS_FIELDS(ClientReplies, frames);
};

// ---- clients' connections

// How much of its replies one client has read.
struct TakenReplies {
    SharedBytes client;       // its connection: the first frame of its routes, packed
    std::uint64_t bytes = 0;  // since the last message
    RAFTBUS_FIELDS(TakenReplies, client, bytes);
};
// bus -> gateway: how many bytes of long replies have left this process, by client.
struct RepliesTaken {
    std::vector<TakenReplies> clients;
    RAFTBUS_FIELDS(RepliesTaken, clients);
};
// bus -> gateway: how many clients are connected, and how many were refused since the start.
struct ClientsConnected {
    std::uint64_t connected = 0;
    std::uint64_t refused = 0;
    // These connections have probably closed since the last message. Each is the first frame of its
    // routes, packed.
    std::vector<SharedBytes> closed = {};
    RAFTBUS_FIELDS(ClientsConnected, connected, refused, closed);
};

// ---- the thread

// bus -> gateway: the longest turn of the bus's thread so far. During a turn that thread does
// nothing else, and sends no heartbeats.
struct LongestTurn {
    std::uint64_t took_us = 0;  // of processor time
    std::string what;           // "state_machine, Apply"
    RAFTBUS_FIELDS(LongestTurn, took_us, what);
};

// ---- what is known of peers

// A member that this node has no working connection to, and the reason as far as it is known.
struct UnreachablePeer {
    NodeId peer;
    std::string why;  // "connection refused"
    RAFTBUS_FIELDS(UnreachablePeer, peer, why);
};
// bus -> gateway: all unreachable members, one entry each, whenever the list has changed.
struct PeersUnreachable {
    std::vector<UnreachablePeer> peers;
    RAFTBUS_FIELDS(PeersUnreachable, peers);
};

// bus -> replicator, gateway: the wire versions that a peer speaks, and its cluster, both as the
// peer states them.
struct PeerSpeaks {
    NodeId peer;
    std::uint32_t oldest = 1;
    std::uint32_t newest = 1;
    std::uint64_t cluster = 0;  // its id; 0: not formed yet, as far as the peer knows
    RAFTBUS_FIELDS(PeerSpeaks, peer, oldest, newest, cluster);
};
// bus -> replicator: a peer refuses this node, because the configuration at `index` removed it.
struct RemovalTold {
    LogIndex index;
    NodeId by;
    RAFTBUS_FIELDS(RemovalTold, index, by);
};
// bus -> replicator: a peer refuses this node, because it knows the node by another data directory
// or belongs to another cluster.
struct KeptOut {
    NodeId by;
    RAFTBUS_FIELDS(KeptOut, by);
};

}  // namespace raftbus
