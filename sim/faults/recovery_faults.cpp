// SPDX-License-Identifier: MPL-2.0
// recovery_faults: the two procedures of docs/operations/recovery.md.
#include <algorithm>

#include "actors/replicator/replicator.hpp"
#include "sim/clients/client_frames.hpp"
#include "sim/faults/families.hpp"
#include "sim/sim_base.hpp"

namespace raftbus::sim {

// A node that is down is demoted. Once the demotion and a later entry are committed without it, its
// data is removed. It starts in a later term than any in which it may have promised something.
void RepairFaults::start(const FaultEvent& event, Random& random) {
    const auto now = cluster_.configuration();
    if (state_.rebuilding || !now || now->joint()) return;
    const Member& member = now->members[random.below(now->members.size())];
    const std::uint32_t node = member.node.value;
    const bool too_few = member.voter && now->voters().size() < 3;
    if (too_few || !cluster_.born(node) || directories_.is_swapped(node)) return;
    if (cluster_.identities() && !state_.all_are_bound(cluster_)) return;
    report(event, names({node}) + " is rebuilt");
    if (cluster_.node(node).alive() && random.below(2) == 0)
        cluster_.crash(node, static_cast<Crash>(random.below(4)));
    rebuild(member, ChangeNumber(event.number + 1), random.next() | 1);
}

void RepairFaults::heal() {
    const auto now = cluster_.configuration();
    if (!cluster_.identities() || state_.rebuilding || !now || now->joint()) return;
    for (const Member& member : now->members) {
        const SimNode& node = cluster_.node(member.node);
        if (!node.runs() || !member.disk || member.disk == node.raft().disk) continue;
        const auto number = static_cast<std::uint64_t>(cluster_.now().time_since_epoch().count());
        return rebuild(member, ChangeNumber(number), splitmix(number) | 1);
    }
}

void RepairFaults::rebuild(const Member& member, ChangeNumber change, std::uint64_t disk) {
    constexpr int kPollsMax = 200;  // An operator gives up after this number of polls.
    state_.rebuilding = member.node;
    kill_if_alive(member.node.value);
    demotion_ = {change, {ChangeKind::demote, {member.node, member.voter || member.promote}}};
    if (cluster_.identities()) demotion_.wanted.member.disk = disk;
    demoted_at_.reset();
    poll_later(kPollsMax);
}

// With identities a rebuild continues after the faults are healed, because the peers may already
// know the node by its new directory.
void RepairFaults::poll_later(int polls_left) {
    cluster_.after(50ms, [=, this] {
        if (cluster_.identities() || !state_.healed) poll(polls_left);
    });
}

void RepairFaults::poll(int polls_left) {
    const std::uint32_t node = state_.rebuilding.value;
    const auto now = cluster_.configuration();
    // The peers may need the node, so it restarts with the data that it has. If they know it by
    // another directory by now, heal() rebuilds it again.
    if (polls_left <= 0 && (!cluster_.identities() || !now || !now->find(NodeId(node)))) {
        state_.rebuilding = NodeId();
        return restart_later(node, 0ms);
    }
    SimNode& machine = cluster_.node(node);
    constexpr int kHurry = 10;
    if (machine.state() == SimNode::State::starting || !demotion_is_proven(polls_left))
        return poll_later(polls_left - (state_.healed && !now ? kHurry : 1));
    Duration takes{};
    if (!machine.alive()) {
        const Committed& proof = cluster_.rules().committed().back();
        machine.disk().heal();
        directories_.keep_copy(node);
        cluster_.empty(node, proof.in.next(), proof.batch.header.last(),
                       demotion_.wanted.member.disk);
        takes = machine.disk().busy_until() - cluster_.now();
    }
    cluster_.after(takes, [=, this] {
        constexpr int kClosePollsMax = 2'000;
        state_.rebuilding = NodeId();
        restart_later(node, 0ms);
        if (demotion_.change.value % 2 == 0) interrupt_catch_up(node, kClosePollsMax);
    });
}

// The proof is an entry that was committed after the demotion. Every fifth poll repeats the
// request.
bool RepairFaults::demotion_is_proven(int polls_left) {
    const auto leader = cluster_.leader();
    if (!leader) return false;
    const RaftLog& log = cluster_.node(*leader).replicator().log();
    const Configuration& committed = log.committed_configuration().configuration;
    const Member& wanted = demotion_.wanted.member;
    const auto is_learner = [&](const Configuration& in) {
        return in.find(wanted.node) && !in.voter(wanted.node);
    };
    if (!is_learner(cluster_.node(*leader).configuration()) || !is_learner(committed) ||
        (wanted.disk && committed.disk_of(wanted.node) != wanted.disk)) {
        demoted_at_.reset();
        if (polls_left % 5 == 0) cluster_.change_members(demotion_);
        return false;
    }
    if (!demoted_at_) demoted_at_ = cluster_.rules().commit();
    if (state_.healed && !log.out_of_space()) append_filler(*leader, 1);
    return cluster_.rules().commit() > *demoted_at_;
}

// Isolates the rebuilt node when it has only a part of the entries that it had acknowledged.
void RepairFaults::interrupt_catch_up(std::uint32_t node, int polls_left) {
    const SimNode& rebuilt = cluster_.node(node);
    const LogIndex last = rebuilt.runs() ? rebuilt.replicator().log().last().index : LogIndex();
    if (!last && polls_left > 0)
        return after(200us, [=, this] { interrupt_catch_up(node, polls_left - 1); });
    Random random(last.value);
    if (last && last < rebuilt.raft().rejoin_at)
        isolate_soon(node, 3 * plan_.node.raft.election_timeout_max, random);
}

// One of the old nodes may come back, if it is no majority by its own configuration.
void SurvivorFault::start(const FaultEvent& event, Random& random) {
    Nodes nodes = shuffled(random);
    const auto found = std::ranges::find_if(nodes, [&](auto n) { return may_survive(n); });
    if (happened_ || state_.rebuilding || found == nodes.end()) return;
    const std::uint32_t survivor = *found;
    happened_ = true;
    report(event, names({survivor}) + " survives");
    nodes.erase(found);
    const auto has_several = [](const auto& voters) { return voters.size() > 1; };
    std::optional<std::uint32_t> returns;
    for (const std::uint32_t node : nodes)
        if (random.below(2) == 0 && may_survive(node) && !returns &&
            std::ranges::all_of(cluster_.node(node).configuration().voter_sets(), has_several))
            returns = node;
    nodes.push_back(survivor);
    for (const std::uint32_t node : nodes) {
        kill_if_alive(node);
        if (node != survivor && node != returns) cluster_.retire(node);
    }
    SimDisk& disk = cluster_.node(survivor).disk();
    disk.heal();
    cluster_.recover(survivor);
    restart_later(survivor, Duration(disk.busy_until() - cluster_.now()) + 1ms);
    if (returns) restart_later(*returns, downtime(event, random));
    grow(ChangeNumber(1'000'000 * (event.number + 1)));
}

// A survivor must hold every committed entry, or the checkers could not judge the run.
bool SurvivorFault::may_survive(std::uint32_t node) const {
    SimNode& machine = cluster_.node(node);
    if (!directories_.is_intact(node) || !machine.acts()) return false;
    const RaftLog& log = machine.replicator().log();
    const LogIndex commit = cluster_.rules().commit();
    return log.commit() == commit && log.durable() >= commit && !log.installing() &&
           machine.configuration().find(NodeId(node)) && machine.base().sound();
}

// Adds new nodes, one at a time, until the cluster has three members.
void SurvivorFault::grow(ChangeNumber change) {
    after(250ms, [=, this] {
        const auto now = cluster_.configuration();
        if (now && now->members.size() >= 3) return;
        grow(ChangeNumber(change.value + 1));
        if (!now || now->joint()) return;
        for (std::uint32_t n = 1; n <= cluster_.size(); ++n) {
            if (cluster_.node(n).life() > 0 || now->find(NodeId(n))) continue;
            cluster_.change_members({change, {ChangeKind::add, simulated_member(NodeId(n), true)}});
            return cluster_.join(n);
        }
    });
}

}  // namespace raftbus::sim
