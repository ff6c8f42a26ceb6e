// SPDX-License-Identifier: MPL-2.0
#include "sim/simulation.hpp"

#include "actors/replicator/replicator.hpp"
#include "actors/state_machine/state_machine.hpp"
#include "messages/text.hpp"
#include "sim/checkers/linearizability.hpp"
#include "sim/checkers/revision_order.hpp"
#include "sim/checkers/value_rules.hpp"
#include "sim/progress/full_disks.hpp"
#include "sim/progress/overload.hpp"
#include "storage/commands/command.hpp"
#include "storage/commands/transaction.hpp"

namespace raftbus::sim {
namespace {

ClusterOptions cluster_options(const Plan& plan) {
    ClusterOptions options;
    options.nodes = plan.nodes;
    options.spares = plan.spares;
    options.seed = plan.asked.seed;
    options.node = plan.node;
    options.node.refines = plan.asked.refine;
    options.node.raft_only = plan.asked.raft_only;
    options.step_rules = plan.asked.step_rules;
    options.priorities = plan.priorities;
    options.pace = plan.pace;
    options.weather = plan.weather;
    options.observer = plan.asked.observer;
    options.tamper = plan.asked.tamper;
    options.versions_told = true;
    for (const Fault fault : {Fault::lost_disk, Fault::move, Fault::mixed_disks, Fault::old_disk})
        options.identities = options.identities || has(plan.faults, fault);
    return options;
}

// "set k=v", of a transaction what its first step does.
std::string text_of(const Command& command) {
    std::string_view key = command.key, value = command.value;
    if (command.kind == CommandKind::transaction) {
        const Result<Transaction> transaction = read_transaction(command.value);
        if (!transaction || transaction->then.empty()) return {};
        key = transaction->then.front().key;
        value = transaction->then.front().value;
    }
    return (command.kind == CommandKind::erase ? "erase " : "set ") + std::string(key) + "=" +
           std::string(value);
}

// The write that the log has at this revision, as text to compare; empty: none.
std::string written_at(const std::vector<Committed>& log, std::uint64_t revision) {
    const LogIndex index(revision);
    const auto found = std::lower_bound(
        log.begin(), log.end(), index,
        [](const Committed& c, LogIndex wanted) { return c.batch.header.last() < wanted; });
    if (found == log.end() || found->batch.header.kind != BatchKind::commands) return {};
    CommandReader reader(found->batch.body.view());
    for (LogIndex at = found->batch.header.first; !reader.done(); at = at.next()) {
        const Result<Command> command = reader.next();
        if (!command) return {};
        if (at != index) continue;
        return text_of(*command);
    }
    return {};
}

// What was acknowledged under a revision is in the log at that index.
std::optional<std::string> missing_write(const History& history,
                                         const std::vector<Committed>& log) {
    for (const Operation& operation : history) {
        const auto* written = std::get_if<Written>(&operation.outcome);
        if (!written) continue;
        std::string expected;
        if (const auto* set = std::get_if<Set>(&operation.request))
            expected = "set " + operation.key + "=" + set->value;
        else
            expected = "erase " + operation.key + "=";
        if (written_at(log, written->revision) != expected)
            return "acknowledged, but not in the log: " + to_text(operation);
    }
    return std::nullopt;
}

}  // namespace

std::string_view to_string(Ending ending) {
    switch (ending) {
        case Ending::passed:
            return "passed";
        case Ending::wrong:
            return "wrong";
        case Ending::stuck:
            return "no progress";
        case Ending::crashed:
            return "crashed";
        case Ending::undecided:
            return "undecided";
    }
    return "?";
}

Simulation::Simulation(Plan plan)
    : plan_(std::move(plan)),
      cluster_(cluster_options(plan_)),
      begin_(cluster_.now()),
      nemesis_(cluster_, plan_),
      workload_(cluster_, plan_.workload),
      phase_end_(begin_ + plan_.asked.duration),
      machine_alone_is_due_(plan_.asked.machine != nullptr) {
    cluster_.start();
    workload_.start();
}

void Simulation::advance(Duration time) {
    const Moment end = cluster_.now() + time;
    attempt([&] {
        if (std::exchange(machine_alone_is_due_, false)) check_machine_alone();
        while (!done() && cluster_.now() < end) advance_to(end);
    });
}

void Simulation::check_machine_alone() {
    const RunOptions& asked = plan_.asked;
    result_.before_cluster = true;
    run_machine_alone(*asked.machine, asked.machine_alone, asked.seed, commands_alone_);
    result_.before_cluster = asked.machine_alone.only;
    if (asked.machine_alone.only) end(Ending::passed, {});
}

void Simulation::attempt(const std::function<void()>& action) {
    try {
        action();
    } catch (const MachineMistake& mistake) {
        result_.in_machine = true;
        this->end(Ending::wrong, mistake.what());
    } catch (const RuleBroken& broken) {
        this->end(Ending::wrong, broken.what());
    } catch (const std::exception& error) {
        this->end(Ending::crashed, error.what());
    }
}

void Simulation::advance_to(Moment end) {
    end = std::min(end, phase_end_);
    switch (phase_) {
        case Phase::faults:
            cluster_.run(end - cluster_.now());
            if (cluster_.now() >= phase_end_) end_faults();
            return;
        case Phase::recovery:
            if (cluster_.run_until([this] { return workload_.idle() && converged(); },
                                   end - cluster_.now()))
                begin_reading();
            else if (cluster_.now() >= phase_end_ && !recovery_gets_time())
                this->end(Ending::stuck, what_is_missing());
            return;
        case Phase::reading:
            if (cluster_.run_until([this] { return workload_.idle() && all_are_told(); },
                                   end - cluster_.now()))
                begin_ageing();
            else if (cluster_.now() >= phase_end_ && !watchers_get_on())
                this->end(Ending::stuck, workload_.idle() ? "watches do not come to the end"
                                                          : "clients get no answers");
            return;
        case Phase::ageing:
            if (cluster_.run_until([this] { return nothing_is_due(); }, end - cluster_.now()))
                end_ageing();
            else if (cluster_.now() >= phase_end_)
                this->end(Ending::wrong, "keys outlive their time");
            return;
        case Phase::collecting:
            return await_collection(end);
        case Phase::done:
            return;
    }
}

void Simulation::end_faults() {
    workload_.stop();
    nemesis_.heal();
    for (std::uint32_t n = 1; n <= cluster_.size(); ++n)
        if (cluster_.born(n) && cluster_.node(n).state() == SimNode::State::refused &&
            !nemesis_.is_lost(NodeId(n)) && !nemesis_.rebuilds(NodeId(n)))
            return end(Ending::wrong,
                       to_text(NodeId(n)) + " does not start again: " + cluster_.node(n).refusal());
    workload_.add(Set{"the last write", {}}, workload_.keys().front());
    phase_ = Phase::recovery;
    phase_end_ = cluster_.now() + kRecovery;
}

// There is a leader, no change of the members is under way, and all members that run have the same
// log, applied to its end.
bool Simulation::converged() const {
    const auto leader = cluster_.leader();
    const auto configuration = cluster_.configuration();
    if (!leader || !configuration || configuration->joint()) return false;
    const RaftLog& log = cluster_.node(*leader).replicator().log();
    for (const Member& member : configuration->members) {
        const SimNode& node = cluster_.node(member.node);
        if (member.promote) return false;
        if (!node.alive() && nemesis_.is_lost(member.node)) continue;
        if (!node.runs() || !is_known(member)) return false;
        const RaftLog& own = node.replicator().log();
        if (own.last() != log.last() || own.commit() != log.last().index ||
            own.durable() != log.last().index || node.kv().applied() != log.last())
            return false;
    }
    return true;
}

// Returns true if the recovery is extended by another period. At the lowest rate, a large state
// needs several periods to reach the nodes that are behind or damaged. A client at a former member
// needs one, because that node ends its watches by a timer that was set while its clock was slow.
// Otherwise the recovery gets a few last seconds, for a small backlog or a new snapshot.
bool Simulation::recovery_gets_time() {
    constexpr unsigned kExtensionsMax = 7;
    const auto leader = cluster_.leader();
    if (!leader || ++extensions_ > kExtensionsMax) return false;
    const LogIndex first = cluster_.node(*leader).replicator().log().tail().first_on_disk();
    const auto configuration = cluster_.configuration();
    phase_end_ += kRecovery;
    for (const NodeId former : configuration->removed)
        if (extensions_ == 1 && cluster_.node(former).runs() && !workload_.idle()) return true;
    // With a slow disk and the smallest buffers, a node applies only a few dozen entries a second.
    constexpr std::uint64_t kBacklogEntries = 32;
    const LogIndex newest = cluster_.node(*leader).kv().applied().index;
    const auto is_far_behind = [&](const Member& member) {
        const SimNode& node = cluster_.node(member.node);
        if (!node.runs()) return false;
        const LogIndex applied = node.kv().applied().index;
        return applied.next() < first || applied + kBacklogEntries < newest ||
               node.state_machine().damage();
    };
    if (std::ranges::any_of(configuration->members, is_far_behind)) return true;
    constexpr Duration kTimeForBacklog = std::chrono::seconds(3);
    phase_end_ -= kRecovery - kTimeForBacklog;
    extensions_ = kExtensionsMax;
    return true;
}

// The log has the address that the node has.
bool Simulation::is_known(const Member& member) const {
    const Member& here = cluster_.places().at(member.node);
    return member.peer == here.peer && (member.client.empty() || member.client == here.client);
}

std::string Simulation::what_is_missing() const {
    if (!cluster_.leader()) return "no leader";
    if (!workload_.idle()) return "clients get no answers";
    const auto configuration = cluster_.configuration();  // there is a leader
    for (const Member& member : configuration->members)
        if (cluster_.node(member.node).runs() && !is_known(member))
            return "the cluster does not learn where a node is";
    return "logs do not become equal";
}

void Simulation::begin_reading() {
    for (const std::string& key : workload_.keys()) workload_.add(Get{}, key);
    phase_ = Phase::reading;
    phase_end_ = cluster_.now() + kRecovery;
    converged_at_ = cluster_.now();
    converged_commit_ = cluster_.rules().commit();
    converged_in_ = cluster_.node(*cluster_.leader()).replicator().fence();
}

bool Simulation::all_are_told() const {
    return workload_.watchers().all_told(converged_commit_);
}

// Clients whose connections often break need long for a long past. True: they have more time.
bool Simulation::watchers_get_on() {
    const std::uint64_t before = std::exchange(watched_, workload_.watchers().progress());
    if (!workload_.idle() || watched_ == before) return false;
    phase_end_ = cluster_.now() + kRecovery;
    return true;
}

void Simulation::begin_ageing() {
    aged_ = !nothing_is_due();
    phase_ = Phase::ageing;
    phase_end_ = cluster_.now() + kRecovery;
}

// The leader's index of times decides when keys expire.
bool Simulation::nothing_is_due() const {
    const auto leader = cluster_.leader();
    return leader && !cluster_.node(*leader).kv().due();
}

// Under one leader, whose clock is right by now, a key expires a second late at most.
void Simulation::end_ageing() {
    constexpr Duration kAtMost =
        std::chrono::milliseconds(TimedKeys::kTtlMaxMs) + std::chrono::seconds(1);
    const auto leader = cluster_.leader();
    const bool same = leader && cluster_.node(*leader).replicator().fence() == converged_in_;
    const bool timely = cluster_.now() <= converged_at_ + kAtMost || !aged_;
    if (same && !timely) return end(Ending::wrong, "a key outlives its time by more than a second");
    if (const auto wrong = what_outlasted())
        return end(Ending::wrong, "a key with a time " + *wrong);
    phase_ = Phase::collecting;
    phase_end_ = cluster_.now() + kRecovery;
    next_look_ = cluster_.now();
}

void Simulation::await_collection(Moment until) {
    constexpr Duration kLookAtDisksEvery = std::chrono::milliseconds(250);
    cluster_.run(std::min(until, next_look_) - cluster_.now());
    if (cluster_.now() < next_look_) return;
    next_look_ = std::min(next_look_ + kLookAtDisksEvery, phase_end_);
    if (garbage_is_collected(cluster_))
        judge();
    else if (cluster_.now() >= phase_end_)
        end(Ending::stuck, "garbage is not collected");
}

// Nothing that a node holds has a time now, so what is there was set without one.
std::optional<std::string> Simulation::what_outlasted() {
    const auto leader = cluster_.leader();
    if (!leader) return std::nullopt;
    KvState& state = cluster_.node(*leader).kv();
    // Reading a large value would change the cache, which no replay could know.
    const auto there = [&](const std::string& key) {
        return state.values().index().find(key) || state.get(key);
    };
    try {
        return workload_.timed_keys().outlasted(there);
    } catch (const StateDamaged&) {
        return std::nullopt;  // a bit of it has changed, and was not read since
    }
}

void Simulation::judge() {
    const History history = workload_.history();
    if (const auto missing = missing_write(history, cluster_.rules().committed()))
        return end(Ending::wrong, *missing);
    if (const auto broken = workload_.watchers().judge(cluster_.rules().committed()))
        return end(Ending::wrong, *broken);
    if (const auto broken = check_values(cluster_)) return end(Ending::wrong, *broken);
    if (const auto broken = check_revisions(history)) return end(Ending::wrong, *broken);
    const Verdict verdict = check_linearizability(history);
    if (std::holds_alternative<NotLinearizable>(verdict))
        return end(Ending::wrong, to_text(verdict));
    if (std::holds_alternative<Undecided>(verdict)) return end(Ending::undecided, to_text(verdict));
    if (ends_on_full_disks(plan_))
        if (const auto stuck = check_progress_on_full_disks(cluster_, plan_.asked.seed))
            return end(Ending::stuck, *stuck);
    if (has(plan_.faults, Fault::overload))
        if (const auto stuck = check_progress_under_overload(plan_.asked.seed, plan_.asked.refine))
            return end(Ending::stuck, *stuck);
    end(Ending::passed, {});
}

void Simulation::end(Ending ending, std::string what) {
    phase_ = Phase::done;
    result_.ending = ending;
    result_.what = std::move(what);
    result_.at = elapsed();
}

const RunResult& Simulation::result() {
    result_.hash = cluster_.hash();
    result_.steps = cluster_.events().steps();
    result_.messages = cluster_.messages();
    result_.answered = workload_.answered();
    result_.refused = workload_.refused();
    result_.unknown = workload_.unknown();
    result_.machine_commands = commands_alone_ + workload_.machine_commands();
    result_.terms_led = cluster_.rules().terms_led();
    result_.committed = 0;  // a tick may cover a gap of very many indexes, and is one entry
    for (const Committed& c : cluster_.rules().committed())
        result_.committed += c.batch.header.kind == BatchKind::tick ? 1 : c.batch.header.count;
    result_.lives = 0;
    for (std::uint32_t n = 1; n <= cluster_.size(); ++n) result_.lives += cluster_.node(n).life();
    return result_;
}

RunResult simulate(const RunOptions& options) {
    Simulation simulation(options);
    while (!simulation.done()) simulation.advance(std::chrono::hours(1));
    return simulation.result();
}

}  // namespace raftbus::sim
