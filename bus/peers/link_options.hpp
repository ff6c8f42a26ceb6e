// SPDX-License-Identifier: MPL-2.0
// link_options: how the connections between nodes are kept, and how their timeouts follow from the
// election timeout.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "base/types.hpp"
#include "bus/peers/peer_advice.hpp"

namespace raftbus {

// The limits of a message from a peer, and of the answer with which a peer refuses one.
inline constexpr std::size_t kPeerFramesMax = 8'192, kPeerMessageBytesMax = 256 << 20;
inline constexpr std::size_t kAnswerFramesMax = 16, kAnswerBytesMax = 64 << 10;

// The defaults detect a silent peer within 1.25 s, and connect again 0.1 s after the network has
// healed.
struct LinkOptions {
    using Milliseconds = std::chrono::milliseconds;

    // A link sends ZMTP's PING at this interval, and ends if no answer comes within the timeout.
    Duration heartbeat = Milliseconds(250);
    Duration heartbeat_timeout = Milliseconds(1'000);
    Duration connect_timeout = Milliseconds(500);
    Duration reconnect = Milliseconds(100);
    Duration reconnect_max = Milliseconds(400);
    Duration handshake_timeout = Milliseconds(1'000);
    // A peer's address that neither answers nor refuses is given up for its next one after this
    // time.
    Duration address_timeout = Milliseconds(2'000);
    Duration rebuild_after =
        Milliseconds(5'000);                  // without any sign of life from the socket itself
    Duration takeover = Milliseconds(1'000);  // see messages/peers/admission.hpp
    // Further messages for one peer are dropped. On a slow link, the heartbeats of a minute may
    // wait behind the pieces of a snapshot.
    int messages_waiting_max = 10'000;
    std::int64_t frame_bytes_max = 64 << 20;
    PeerAdvice advice;

    // A slow link must be noticed within a few looks, before an election timeout has passed.
    Duration look_every() const { return heartbeat / 8; }
};

// The election timeout is at least two round trips. ZeroMQ's handshake takes up to five round
// trips. Through a TLS tunnel, it also includes the handshakes of TCP and TLS, which need CPU time
// too. One ping in each election timeout suffices. A longer interval shortens the ping's timeout,
// so that a dead link is found as soon, but that timeout stays above two election timeouts.
inline LinkOptions link_options_for(Duration election_timeout, bool tunnelled) {
    constexpr Duration kTunnelHandshakeMin = std::chrono::seconds(5);
    LinkOptions link;
    const auto raise = [](Duration& timeout, Duration least) {
        timeout = std::max(timeout, least);
    };
    raise(link.heartbeat_timeout, 3 * election_timeout);
    const Duration dead_after = link.heartbeat + link.heartbeat_timeout;
    raise(link.heartbeat, election_timeout);
    link.heartbeat_timeout = dead_after - link.heartbeat;
    raise(link.connect_timeout, election_timeout);
    raise(link.takeover, election_timeout);
    raise(link.handshake_timeout, 3 * election_timeout);
    if (tunnelled)
        raise(link.handshake_timeout, std::max(5 * election_timeout, kTunnelHandshakeMin));
    raise(link.address_timeout, link.connect_timeout + link.handshake_timeout);
    raise(link.rebuild_after, 2 * link.address_timeout);
    return link;
}

}  // namespace raftbus
