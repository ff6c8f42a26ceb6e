// SPDX-License-Identifier: MPL-2.0
// nemesis_members: changes of the membership, and nodes that lose their data and are rebuilt.
#include <algorithm>

#include "actors/replicator/replicator.hpp"
#include "sim/clients/client_frames.hpp"
#include "sim/faults/nemesis.hpp"

namespace raftbus::sim {
namespace {

using namespace std::chrono_literals;

constexpr Duration kLookCloselyEvery = 200us;
constexpr int kCloseLooksMax = 2'000;
constexpr Duration kLookEvery = 50ms;
constexpr int kLooksMax = 200;  // then an operator gives up

std::string named(std::uint32_t node) {
    return "n" + std::to_string(node);
}

}  // namespace

// Requested in the name of some node's gateway. A node to add starts in a moment, even if the
// change does not succeed. Some changes reach a leader that has just been elected, some one that is
// cut off during the change.
void Nemesis::change_members(const Strike& strike, Random& random) {
    const auto leader = cluster_.leader();
    const auto now = cluster_.configuration();
    if (!leader || !now) return;
    const MemberChange change = think_of_change(*now, random);
    const NodeId node = change.member.node;
    if (!node) return;
    constexpr const char* verbs[] = {"add ", "remove ", "promote ", "demote "};
    note(strike, verbs[static_cast<std::size_t>(change.kind)] + named(node.value));
    if (change.kind == ChangeKind::add)
        after(Duration(random.below(500'000)), [this, node] { cluster_.join(node.value); });

    const Nodes nodes = shuffled(random);
    const auto from = std::find_if(nodes.begin(), nodes.end(),
                                   [&](std::uint32_t n) { return cluster_.node(n).runs(); });
    if (from == nodes.end()) return;
    const std::uint64_t number = strike.number + 1;
    const std::uint64_t drawn = random.below(8);
    if (drawn < 2 && has(plan_.faults, Fault::elect)) {
        const Address election{NodeId(*from), ActorName::election};
        cluster_.send({NodeId(*from), ActorName::bus}, election, Campaign{});
        constexpr int kTries = 5'000;
        const Term term = cluster_.node(*leader).replicator().fence();
        return change_members_under_a_new_leader(term, number, change, kTries);
    }
    cluster_.send({NodeId(*from), ActorName::gateway}, {*leader, ActorName::replicator},
                  ChangeMembers{ChangeNumber(number), change});
    if (drawn < 5 && has(plan_.faults, Fault::partition))
        cut_off(leader->value, strike.lasts, random);
}

// As soon as there is one, before it can have committed anything.
void Nemesis::change_members_under_a_new_leader(Term old, std::uint64_t number, MemberChange change,
                                                int tries) {
    const auto leader = cluster_.leader();
    if (leader && cluster_.node(*leader).replicator().fence() > old)
        return cluster_.send({*leader, ActorName::gateway}, {*leader, ActorName::replicator},
                             ChangeMembers{ChangeNumber(number), change});
    if (tries == 0) return;
    after(100us, [this, old, number, change, tries] {
        change_members_under_a_new_leader(old, number, change, tries - 1);
    });
}

// In a moment, from all others.
void Nemesis::cut_off(std::uint32_t node, Duration time, Random& random) {
    Nodes others = shuffled(random);
    std::erase(others, node);
    const Duration wait(random.below(2'000));
    after(wait, [this, node, others] { cluster_.part({node}, others); });
    after(wait + time, [this, node, others] {
        for (const std::uint32_t other : others) cluster_.heal(node, other);
    });
}

// No node: there is nothing to change.
MemberChange Nemesis::think_of_change(const Configuration& now, Random& random) const {
    std::vector<NodeId> spares, learners;
    for (std::uint32_t n = 1; n <= cluster_.size(); ++n)
        if (cluster_.node(n).life() == 0 && !now.was_removed(NodeId(n)) && !now.find(NodeId(n)))
            spares.push_back(NodeId(n));
    for (const Member& member : now.members)
        if (!member.voter) learners.push_back(member.node);
    const std::uint64_t drawn = random.below(10);
    if (!learners.empty() && drawn < 2)
        return {ChangeKind::promote, {learners[random.below(learners.size())]}};
    if (!spares.empty() && drawn < 7)
        return {ChangeKind::add, simulated_member(spares.front(), random.below(4) != 0)};
    if (drawn == 9) {
        const std::vector<NodeId> voters = now.voters();
        const bool again = random.below(2) == 0;
        return {ChangeKind::demote, {voters[random.below(voters.size())], again}};
    }
    return {ChangeKind::remove, {now.members[random.below(now.members.size())].node}};
}

// As `raftbus restore` begins: the sessions, watches and revisions that clients hold are of an
// earlier incarnation now.
void Nemesis::restore(const Strike& strike, Random& random) {
    const auto leader = cluster_.leader();
    if (!leader) return;
    note(strike, "another incarnation");
    MemberChange change{.kind = ChangeKind::incarnate};
    change.incarnation = 1 + random.below(1'000'000);
    change.above = LogIndex(random.below(2) == 0 ? 0 : cluster_.rules().commit().value + 100);
    cluster_.send({*leader, ActorName::gateway}, {*leader, ActorName::replicator},
                  ChangeMembers{ChangeNumber(strike.number + 1), change});
}

// As docs/operations/recovery.md says: a node that is down is demoted; once that and a later entry
// are committed without it, its data is removed; and it starts empty, in a later term than any in
// which it may have promised something.
void Nemesis::repair(const Strike& strike, Random& random) {
    const auto now = cluster_.configuration();
    if (repairing_ || !now || now->joint()) return;
    const Member& member = now->members[random.below(now->members.size())];
    const std::uint32_t node = member.node.value;
    const bool too_few = member.voter && now->voters().size() < 3;
    if (too_few || !cluster_.born(node) || own_.contains(node)) return;
    if (cluster_.identities() && !all_are_bound()) return;
    note(strike, named(node) + " is rebuilt");
    if (cluster_.node(node).alive() && random.below(2) == 0)
        cluster_.crash(node, static_cast<Crash>(random.below(4)));
    rebuild(member, ChangeNumber(strike.number + 1), random.next() | 1);
}

void Nemesis::rebuild(const Member& member, ChangeNumber change, std::uint64_t disk) {
    repairing_ = member.node;
    if (cluster_.node(member.node).alive()) cluster_.kill(member.node.value);
    demotion_ = {ChangeKind::demote, {member.node, member.voter || member.promote}};
    if (cluster_.identities()) demotion_.member.disk = disk;
    change_ = change;
    demoted_at_.reset();
    go_on_repairing(kLooksMax);
}

// When everything has healed, an operator finds a member that is kept out: its repair was given up,
// and its demotion came late.
void Nemesis::rebuild_who_is_kept_out() {
    const auto now = cluster_.configuration();
    if (!cluster_.identities() || repairing_ || !now || now->joint()) return;
    for (const Member& member : now->members) {
        const SimNode& node = cluster_.node(member.node);
        if (!node.runs() || !member.disk || member.disk == node.raft().disk) continue;
        const auto number = static_cast<std::uint64_t>(cluster_.now().time_since_epoch().count());
        return rebuild(member, ChangeNumber(number), splitmix(number) | 1);
    }
}

// With identities it has to be finished, also when everything has healed: the others may know the
// node by its new directory already.
void Nemesis::go_on_repairing(int looks) {
    const auto go_on = [this, looks] {
        const std::uint32_t node = repairing_.value;
        const auto now = cluster_.configuration();
        // Perhaps the others need it. If they know it by another directory by now, it is rebuilt
        // again later.
        if (looks <= 0 && (!cluster_.identities() || !now || !now->find(repairing_))) {
            repairing_ = NodeId();
            return restart_later(node, 0ms);  // with what it has
        }
        const bool stops = cluster_.node(node).state() == SimNode::State::starting;
        constexpr int kFaster = 10;
        if (stops || !others_do_without(demotion_.member.node, looks))
            return go_on_repairing(looks - (healed_ && !now ? kFaster : 1));
        const Committed& proof = cluster_.rules().committed().back();
        SimNode& lost = cluster_.node(node);
        Duration takes{};
        if (!lost.alive()) {
            lost.disk().set_room(UINT64_MAX);
            lost.disk().fail_sync_after(UINT64_MAX);
            old_[node] = lost.directory();
            cluster_.empty(node, proof.in.next(), proof.batch.header.last(), demotion_.member.disk);
            takes = std::max(takes, Duration(lost.disk().busy_until() - cluster_.now()));
        }
        cluster_.events().add(cluster_.now() + takes, [this, node] {
            repairing_ = NodeId();
            restart_later(node, 0ms);
            if (change_.value % 2 == 0) interrupt_catching_up(node, kCloseLooksMax);
        });
    };
    if (cluster_.identities())
        cluster_.events().add(cluster_.now() + kLookEvery, go_on);
    else
        after(kLookEvery, go_on);
}

// The node is cut off when it has a part of what it had promised.
void Nemesis::interrupt_catching_up(std::uint32_t node, int looks) {
    const SimNode& rebuilt = cluster_.node(node);
    const LogIndex last = rebuilt.runs() ? rebuilt.replicator().log().last().index : LogIndex();
    if (!last && looks > 0)
        return after(kLookCloselyEvery, [=, this] { interrupt_catching_up(node, looks - 1); });
    Random random(last.value);
    if (last && last < rebuilt.raft().rejoin_at)
        cut_off(node, 3 * plan_.node.raft.election_timeout_max, random);
}

// The proof is an entry that was committed after the node's demotion. The leader is asked again now
// and then.
bool Nemesis::others_do_without(NodeId node, int looks) {
    const auto leader = cluster_.leader();
    if (!leader) return false;
    const Replicator& replicator = cluster_.node(*leader).replicator();
    const RaftLog& log = replicator.log();
    const Configuration& in_force = log.configurations().in_force().configuration;
    const Configuration& committed = log.committed_configuration().configuration;
    const bool member = in_force.find(node) && committed.find(node);
    const std::uint64_t disk = demotion_.member.disk;
    const bool demoted = member && !in_force.voter(node) && !committed.voter(node) &&
                         (!disk || committed.disk_of(node) == disk);
    if (!demoted) {
        demoted_at_.reset();
        constexpr int kAskEvery = 5;
        if (looks % kAskEvery == 0)
            cluster_.send({*leader, ActorName::gateway}, {*leader, ActorName::replicator},
                          ChangeMembers{change_, demotion_});
        return false;
    }
    if (!demoted_at_) demoted_at_ = cluster_.rules().commit();
    if (healed_ && !replicator.log().out_of_space()) append_filler(*leader, 1);
    return cluster_.rules().commit() > *demoted_at_;
}

}  // namespace raftbus::sim
