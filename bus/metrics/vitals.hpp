// SPDX-License-Identifier: MPL-2.0
// vitals: what only a node's main thread knows about it, and how other threads get to see that.
//
// Owns: that any number of readers cost the main thread at most 250 reports a second, and that
// it never waits for one. Must not know: who reads.
#pragma once

#include <atomic>
#include <condition_variable>
#include <functional>
#include <map>
#include <memory>
#include <mutex>

#include "base/time_buckets.hpp"
#include "bus/metrics/lateness.hpp"
#include "messages/local/reports.hpp"

namespace raftbus {

// What the kernel has received on a peer's present connection.
struct ArrivedPackets {
    std::uint64_t bytes = 0, packets = 0;
    std::uint64_t after_gaps = 0;  // An earlier packet was lost or overtaken.
};

// Towards one peer, since this node has known of it.
struct PeerTraffic {
    std::uint64_t messages = 0, frames = 0, bytes = 0;  // that were sent
    std::uint64_t dropped = 0;                          // messages
    std::uint64_t connections = 0;
    std::uint64_t heard = 0;  // messages from it
    std::uint64_t heard_bytes = 0;
    TimeBuckets round_trips = {};  // See NodeConfig::measures_round_trips.
    Duration unanswered{};         // The oldest ping has waited this long for its answer.
    ArrivedPackets arrived = {};
};

struct Vitals {
    GatewayReport gateway;
    std::map<NodeId, PeerTraffic> peers;
    Lateness lateness;
};

// Thread-safe.
class VitalsExchange {
public:
    // Waits for vitals that were taken after the call began; null if they do not come in time.
    // `wake` makes the main thread call take_question().
    std::shared_ptr<const Vitals> ask(Duration patience, const std::function<void()>& wake);

    // Until then, the main thread measures its lateness and its round trips, from the next
    // question on. That costs wake-ups, so it is only for somebody who watches the node.
    std::atomic<Moment> probe_until{Moment()};

    // The number for GatewayReport::ask; 0: there is no new question.
    std::uint64_t take_question();
    void answer(Vitals vitals);

private:
    std::mutex mutex_;
    std::condition_variable answered_;
    std::uint64_t asked_ = 0, taken_ = 0;
    std::chrono::steady_clock::time_point next_question_;
    std::shared_ptr<const Vitals> newest_;
};

}  // namespace raftbus
