// SPDX-License-Identifier: MPL-2.0
// slow_arrivals: finds the connections of peers on which bytes arrive, but no message or PING.
//
// On a slow link, the sender's PING and its heartbeats wait behind a large message, so both ends
// would take a working link for a dead one. Only the receiver knows better, because the kernel of a
// frozen process acknowledges bytes too. The receiver therefore sends signs of life, and any answer
// ends the timeout of a PING.
//
// Invariant: a socket and a peer each belong to at most one connection.
// Must not know: whether libzmq or the relay serves a socket, and what the messages mean.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "bus/metrics/vitals.hpp"
#include "bus/peers/link_options.hpp"

namespace raftbus {

// An answer with only this frame says that the bytes of the link are arriving.
inline constexpr std::string_view kSignOfLife = "raftbus-receiving";

class SlowArrivals {
public:
    // The way back to the sender of a message.
    struct Route {
        std::uint64_t relayed = 0;  // The relay's number for the connection, or 0.
        std::string routing_id;     // The ROUTER's name for the connection, unless it is relayed.
    };
    struct Connection {
        Route route;
        int socket = -1;
        std::uint64_t cookie = 0;    // It tells the socket from a later one with that descriptor.
        NodeId peer = {};            // It is 0 until a message of an admitted peer has arrived.
        bool takes_signs = false;    // The peer understands kSignOfLife.
        bool has_delivered = false;  // A message has arrived since the last look.
        std::optional<Moment> partial_since = {};  // Since then, only part of a message has come.
        Moment slow_since = {};                    // The slow message began then.
        Moment busy_until = {};     // Until then, a slow message holds up all others.
        Moment backlog_until = {};  // Until then, later messages may still be late.
    };
    // A connection whose sender needs a sign of life.
    struct Slow {
        const Connection& connection;
        bool holds_up_messages;  // Otherwise messages arrive, but late.
    };

    explicit SlowArrivals(const LinkOptions& options) : options_(options) {}

    // The result of these two methods is valid until the next call of any other.
    // Notes a complete message. Returns null if its connection is unknown.
    Connection* delivered(std::uint64_t relayed, std::string_view routing_id);
    Connection& add(Route route, int socket);
    // Notes who has sent a message on that connection, and forgets the peer's earlier connection.
    void identify(Connection& connection, NodeId peer, bool takes_signs);

    // Call it once in each LinkOptions::look_every(), or somewhat less often.
    std::vector<Slow> look(Moment now);
    // Returns zeros unless the peer has a TCP connection.
    ArrivedPackets packets_from(NodeId peer) const;

private:
    const LinkOptions options_;
    std::vector<Connection> connections_;
    Moment looked_at_;
};

}  // namespace raftbus
