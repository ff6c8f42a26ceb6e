// SPDX-License-Identifier: MPL-2.0
// history_healer: decides whether a node that has given up damaged history gets it back from a
// peer.
//
// The node serves no data while it fetches a snapshot, so it must not do that without a peer that
// can send one. A follower relies on its leader. A leader relies on a follower, and waits longer:
// if several nodes find damage at once, the followers go first, and the leader serves them.
//
// Invariant: the healer asks for reports only between begin() and its decision.
// Sends: AskReport (replicator). Must not know: what was damaged, how a snapshot is fetched.
#pragma once

#include <cstdint>

#include "actors/state_machine/ids.hpp"
#include "actors/timer.hpp"
#include "messages/local/reports.hpp"

namespace raftbus {

class HistoryHealer {
public:
    static constexpr Duration kAskEvery = std::chrono::seconds(1);
    // A peer must be healthy in this many consecutive reports of a follower or of a leader.
    static constexpr std::uint32_t kFollowerReports = 2, kLeaderReports = 6;
    // The loss is final after this many reports.
    static constexpr std::uint32_t kReportsMax = 60;

    explicit HistoryHealer(Context& context) : context_(context) {}

    // Begins to look for a healthy peer, unless the healer is looking already.
    void begin();
    void stop();
    void on_timer(TimerId id);
    // Returns true if the node should fetch a snapshot now. The healer has then stopped.
    bool should_heal(const ReplicatorReport& report);

private:
    Context& context_;
    Timer timer_{context_, state_timer::kHealHistory};
    std::uint32_t reports_left_ = 0;  // It is 0 while the healer is stopped.
    std::uint32_t healthy_reports_ = 0;
    bool led_ = false;  // The node was the leader in the last report.
};

}  // namespace raftbus
