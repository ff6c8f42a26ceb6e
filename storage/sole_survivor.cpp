// SPDX-License-Identifier: MPL-2.0
#include "storage/sole_survivor.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "base/crc32c.hpp"
#include "messages/raft/versions.hpp"
#include "storage/startup.hpp"

namespace raftbus {
namespace {

static_assert(kIncarnationGap > 0, "the gap is a batch, and no batch is empty");

Configuration configuration_of(const Inspection& found) {
    if (const auto configuration = found.configuration()) return *configuration;
    return configuration_of(found.identity->members);
}

// The entry after which the log continues once bring_together() has seen it.
EntryId end_of(const Inspection& found) {
    const bool behind = found.state && !reaches(*found.log, found.state->applied);
    return behind ? found.state->applied : found.log->last;
}

}  // namespace

Result<SoleSurvivor> plan_sole_survivor(const Inspection& found, std::uint64_t random,
                                        WallTime wall_time) {
    if (!found.identity || !found.log) return Error{"the directory is incomplete"};
    const NodeId self = found.identity->node;
    const Configuration now = configuration_of(found);
    const Member* known = now.find(self);
    if (!known)
        return Error{"node " + std::to_string(self.value) +
                     " is no longer a member of the cluster: its log may lack many entries; choose "
                     "another survivor"};
    SoleSurvivor plan;
    plan.configuration.members = {*known};
    plan.configuration.members.front().voter = true;
    plan.configuration.members.front().promote = false;
    plan.configuration.removed = now.removed;
    plan.configuration.version = std::max(now.version, kVersions.newest);
    // The other nodes may still run, and continue the history that this one leaves.
    if (found.identity->disk) {
        plan.configuration.members.front().disk = found.identity->disk;
        plan.configuration.cluster = random | 1;
        plan.configuration.formed = true;
        plan.configuration.predecessors = lineage_of(now);
    }
    for (const Member& member : now.everybody())
        if (member.node != self) plan.configuration.removed.push_back(member.node);
    std::ranges::sort(plan.configuration.removed);
    plan.term = std::max(found.log->hard_state.term, end_of(found).term).next();
    plan.end = end_of(found).index;
    const LogIndex above = revision_by_clock(wall_time, now.epoch);
    plan.configuration.epoch = epoch_above(above, now.epoch);
    plan.index = (gap_origin(plan.end, above) + kIncarnationGap).next();
    plan.configuration.incarnation =
        next_incarnation(random, plan.index, Incarnation::Cause::recovered);
    plan.time = found.log->newest_time;
    if (found.state) plan.time = std::max(plan.time, found.state->clock);
    return plan;
}

Status become_sole_survivor(Disk& disk, const Inspection& found, const SoleSurvivor& plan,
                            const LogOptions& options) {
    CHECK(found.identity.has_value(), "plan_sole_survivor refuses such a directory");
    CHECK(found.log.has_value(), "plan_sole_survivor refuses such a directory");
    const EntryId end = end_of(found);
    CHECK(plan.end == end.index, "the plan is for another log");
    CHECK(plan.term > end.term, "the others may have entries of that term");
    auto log = open_log(disk, *found.identity, options);
    if (!log) return log.error();
    const Error no_room{"not enough disk space for the recovery: free some space and try again"};
    if ((*log)->last() != end && !(*log)->restart_after(end)) return no_room;
    // Revisions that the others handed out, unknown to this node, are never used again.
    Batch gap;
    gap.header = {.kind = BatchKind::tick,
                  .first = plan.end.next(),
                  .count = plan.index.distance_from(plan.end.next()),
                  .term = plan.term,
                  .leader = found.identity->node,
                  .time = plan.time,
                  .origin = found.identity->node};
    std::string body = encode_configuration(plan.configuration);
    Batch batch;
    batch.header = {.kind = BatchKind::config,
                    .first = plan.index,
                    .count = 1,
                    .term = plan.term,
                    .leader = found.identity->node,
                    .time = plan.time,
                    .origin = found.identity->node,
                    .body_crc = crc32c(body)};
    batch.body = SharedBytes::own(std::move(body));
    // The node was being rebuilt, but no peer is left to wait for.
    if (found.identity->rejoin_at > plan.index) {
        Identity identity = *found.identity;
        identity.rejoin_at = {};
        if (!save_identity(disk, identity)) return no_room;
    }
    // In one group: a crash leaves both or neither, and the term alone would be harmless.
    if (!(*log)->stage(HardState{plan.term, found.identity->node})) return no_room;
    if (!(*log)->stage(LogIndex(), {gap, batch})) {
        (*log)->sync();
        return no_room;
    }
    (*log)->sync();
    (*log)->seal();
    return Done{};
}

}  // namespace raftbus
