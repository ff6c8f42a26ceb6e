// SPDX-License-Identifier: MPL-2.0
// round_trips: measures the time that a message takes to a peer and back.
//
// A ping carries its sender's clock, and the peer returns that time in a pong. Both travel like any
// other message, in place of its head. Pings do not test the links, so they are rare unless
// somebody watches the node.
#pragma once

#include <map>
#include <optional>
#include <string_view>

#include "base/time_buckets.hpp"
#include "bus/peers/links.hpp"

namespace raftbus {

class RoundTrips {
public:
    // `links` must outlive this object.
    explicit RoundTrips(PeerLinks& links) : links_(links) {}

    void on_admitted(NodeId peer) { measured_.try_emplace(peer); }
    // Call it regularly. It pings each peer once a second until the peer answers, and then pauses.
    void ping(Moment now);
    // Call it often while somebody watches. It pings each peer ten times a second.
    void probe(Moment now);
    void end_probes();
    // Returns for how long the oldest of those pings has waited for its answer.
    Duration unanswered(NodeId peer, Moment now) const;
    // Sends a pong that measures nothing. The peer learns from it who has connected, which it must
    // know before a slow message begins.
    void greet(NodeId peer);
    // Returns false if the head of the peer's message is neither a ping nor a pong.
    bool take(NodeId peer, std::string_view head);
    TimeBuckets of(NodeId peer) const;

private:
    void send(NodeId peer, char kind, std::string_view time);

    struct Measured {
        TimeBuckets times;
        Moment ping_at;
        std::optional<Moment> awaited_since;  // It is set while the last probe has no answer.
    };

    PeerLinks& links_;
    Moment probed_at_;
    std::map<NodeId, Measured> measured_;  // Exactly the admitted peers have an entry.
};

}  // namespace raftbus
