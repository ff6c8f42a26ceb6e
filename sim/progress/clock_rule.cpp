// SPDX-License-Identifier: MPL-2.0
#include "sim/progress/clock_rule.hpp"

#include <algorithm>

#include "actors/replicator/replicator.hpp"
#include "messages/text.hpp"

namespace raftbus::sim {
namespace {

constexpr Duration kClockLagMax = 1s;
constexpr Duration kTimerLateMax = 50ms;  // after a longer delay the node counts as paused

// The node leads, has applied its whole log, and nothing keeps it from appending.
bool leads_idly(const SimNode& node, Moment now) {
    const Leader* leader = node.replicator().leading();
    const RaftLog& log = node.replicator().log();
    if (!leader || leader->hands_over() || node.kv().applied() != log.last()) return false;
    const auto limited = [](const auto& one) { return one.second.room != LogRoom(); };
    return log.room() == LogRoom() && std::ranges::none_of(leader->peers(), limited) &&
           now - leader->quorum_heard() <= node.raft().election_timeout_min;
}

}  // namespace

Broken ClockRule::on_step(const SimNode& node, Moment now) {
    if (!node.replicator().leads() || !node.kv().due() || !leads_idly(node, now)) {
        idle_.erase(node.id());
        return std::nullopt;
    }
    const EntryId last = node.replicator().log().last();
    Idle& idle = idle_[node.id()];
    if (idle.last != last || now - idle.stepped > node.raft().heartbeat + kTimerLateMax)
        idle = {last, now, now};
    idle.stepped = now;
    if (now - idle.since <= kClockLagMax) return std::nullopt;
    return to_text(node.id()) +
           ": the log's time lags by more than a second, which a new leader would add to leases";
}

}  // namespace raftbus::sim
