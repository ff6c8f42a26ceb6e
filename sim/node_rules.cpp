// SPDX-License-Identifier: MPL-2.0
#include "sim/node_rules.hpp"

#include <algorithm>

#include "actors/election/election.hpp"
#include "actors/replicator/replicator.hpp"
#include "actors/state_machine/state_machine.hpp"
#include "messages/text.hpp"
#include "storage/kv/metadata/parts.hpp"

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

Broken NodeRules::check_clock(const SimNode& node, Moment now) {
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

Broken NodeRules::check_memory(const SimNode& node, const std::vector<Committed>& log) {
    constexpr std::uint64_t kBytesPerLogByte = 8, kFixedBytes = 16 << 10;
    for (; counted_ < log.size(); ++counted_) log_bytes_ += log[counted_].batch.bytes();
    const KvState& state = node.kv();
    const std::uint64_t bytes = state.unflushed_bytes() + state.outcome_notes().bytes();
    if (bytes <= kFixedBytes + kBytesPerLogByte * log_bytes_) return std::nullopt;
    return to_text(node.id()) + ": its state takes " + std::to_string(bytes) +
           " bytes of memory for a log of " + std::to_string(log_bytes_) + " bytes";
}

Broken check_turn(const SimNode& node) {
    // The largest indivisible step is a reply with all keys that begins just before the turn ends.
    constexpr std::uint64_t kStepWork = 8'000;
    const std::uint64_t work = node.state_machine().last_work(),
                        most = node.options().work_max + kStepWork;
    if (work <= most) return std::nullopt;
    return to_text(node.id()) + ": one turn of its state machine takes " + std::to_string(work) +
           " units of work; it may take " + std::to_string(most);
}

Broken NodeRules::check_last_change(const SimNode& node) {
    const KvParts& parts = node.kv().parts();
    const LastChange& last = parts.last_change;
    const LogIndex applied = parts.progress.applied.index, revision(last.revision().value);
    if (!revision || !node.kv().damage().empty()) return std::nullopt;
    const auto broken = [&](const char* how) {
        return to_text(node.id()) + ": the store's revision " + std::to_string(revision.value) +
               " at " + std::to_string(applied.value) + " " + how;
    };
    const std::tuple own(last.revision(), last.count(), last.quiet_from());
    if (last_changes_.try_emplace({applied, parts.progress.digest}, own).first->second != own)
        return broken("differs from another node's");
    if (revision > applied) return broken("is not applied");
    if (last.mid_batch()) return std::nullopt;
    if (revision < parts.floor || revision < parts.history.events_after(applied))
        return broken("is compacted");
    if (parts.history.log().last() >= last.quiet_from()) return broken("misses a change");
    return std::nullopt;
}

// A voter is bound if it has promised not to vote and has not voted in a newer term. A voter that
// is down is bound too, because it honours its stored promise before it does anything else.
Broken check_leases(const std::vector<std::unique_ptr<SimNode>>& nodes) {
    for (const auto& node : nodes) {
        const Leader* leading = node->alive() ? node->replicator().leading() : nullptr;
        if (!leading || !leading->lease_holds()) continue;
        const auto bound = [&](NodeId voter) {
            const SimNode& other = *nodes.at(voter.value - 1);
            if (voter == node->id() || !other.acts()) return true;
            // An old directory knows nothing of the promise, but its votes do not count either.
            const std::uint64_t on_record = node->configuration().disk_of(voter);
            if (on_record != 0 && on_record != other.directory_id()) return true;
            const Election& election = other.election();
            const bool voted_since = election.term() > leading->term() && election.vote();
            return other.replicator().promises() && !voted_since;
        };
        for (const auto& other : nodes) {
            const Leader* newer = other->alive() ? other->replicator().leading() : nullptr;
            if (newer && newer->term() > leading->term())
                return to_text(node->id()) + ": holds a lease while " + to_text(other->id()) +
                       " leads a newer term";
        }
        for (const auto& voters : node->configuration().voter_sets())
            if (std::ranges::count_if(voters, bound) <= std::ssize(voters) / 2)
                return to_text(node->id()) + ": holds a lease that no majority has promised";
    }
    return std::nullopt;
}

}  // namespace raftbus::sim
