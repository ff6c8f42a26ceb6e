// SPDX-License-Identifier: MPL-2.0
#include "sim/faults/plan.hpp"

#include <algorithm>
#include <array>

namespace raftbus::sim {
namespace {

using namespace std::chrono_literals;

constexpr auto kFirstStrike = static_cast<std::size_t>(Fault::cut);
// Changes of the membership, and the kinds after them, replace other strikes, so that plans without
// them are the same as if there were no such fault.
constexpr auto kStrikes = static_cast<std::size_t>(Fault::membership) - kFirstStrike;
constexpr std::size_t kSpares = 4;

Random stream(std::uint64_t seed, std::uint64_t number) {
    return Random(splitmix(seed) + number);
}

// Mostly short, sometimes long: evenly in the number of digits.
Duration spread(Random& random, Duration min, Duration max) {
    Duration limit = min;
    while (limit < max && random.below(2) == 0) limit *= 3;
    return between(random, min, std::min(limit, max));
}

std::uint32_t rate(Random& random, std::uint32_t max_in_a_million) {
    return static_cast<std::uint32_t>(random.below(random.below(max_in_a_million) + 1));
}

template <class T, std::size_t N>
T one_of(Random& random, const std::array<T, N>& values) {
    return values[random.below(N)];
}

// Which faults occur at all.
Faults draw_faults(const RunOptions& options) {
    Random random = stream(options.seed, 1);
    const std::uint64_t share = 1 + random.below(8);  // in eighths
    Faults drawn;
    for (std::size_t f = 0; f <= static_cast<std::size_t>(Fault::keys); ++f)
        drawn[f] = random.below(8) < share;
    for (const Fault clients : {Fault::keys, Fault::store})  // with few faults as with many
        drawn[static_cast<std::size_t>(clients)] = random.below(4) == 0;
    // An overload costs as much as several runs, and does not involve a user's machine.
    drawn[static_cast<std::size_t>(Fault::overload)] = options.seed % 64 == 47 && !options.machine;
    Faults faults = options.faults.value_or(drawn) & ~options.without;
    // A node whose disk rots does not come back: with nodes that leave, too few might be left.
    if (has(faults, Fault::membership)) faults[static_cast<std::size_t>(Fault::rot)] = false;
    // While a node is rebuilt, the others have to be a majority.
    if (has(faults, Fault::rot)) faults[static_cast<std::size_t>(Fault::repair)] = false;
    // A node that has lost its disk does not come back either.
    if (has(faults, Fault::membership) || has(faults, Fault::rot) || has(faults, Fault::repair))
        faults[static_cast<std::size_t>(Fault::lost_disk)] = false;
    // A damaged state is replaced by another node's: there has to be a sound one that is as new.
    if (has(faults, Fault::membership) || has(faults, Fault::rot) || has(faults, Fault::repair) ||
        has(faults, Fault::lost_disk))
        faults[static_cast<std::size_t>(Fault::state_rot)] = false;
    // A node that has lost its disk is refused, so the cluster does not learn where it is. One that
    // is rebuilt here has a directory that its demotion did not name, like nodes without ids.
    if (has(faults, Fault::lost_disk) || has(faults, Fault::repair))
        faults[static_cast<std::size_t>(Fault::move)] = false;
    // It rebuilds nodes, too.
    if (has(faults, Fault::rot) || has(faults, Fault::state_rot) || has(faults, Fault::move))
        faults[static_cast<std::size_t>(Fault::old_disk)] = false;
    return faults;
}

Weather draw_weather(std::uint64_t seed, const Faults& faults) {
    Random random = stream(seed, 2);
    Weather weather;
    weather.delay_max = weather.delay_min + spread(random, 100us, 20ms);
    weather.slow_max = spread(random, 10ms, 3s);
    const std::uint32_t slow = rate(random, 50'000), lost = rate(random, 200'000),
                        doubled = rate(random, 100'000), overtaken = rate(random, 100'000);
    if (has(faults, Fault::delay)) weather.slow = slow;
    if (has(faults, Fault::loss)) weather.lost = lost;
    if (has(faults, Fault::duplicate)) weather.doubled = doubled;
    if (has(faults, Fault::reorder)) weather.overtaken = overtaken;
    weather.silence_max = one_of(random, std::array<Duration, 3>{1250ms, 5s, 0s});
    return weather;
}

Pace draw_pace(std::uint64_t seed) {
    Random random = stream(seed, 3);
    Pace pace;
    pace.neighbour_max = spread(random, 10us, 20ms);
    pace.burst_max = spread(random, 10us, 10ms);
    pace.timer_max = spread(random, 100us, 20ms);
    pace.job_max = spread(random, 1ms, 500ms);
    return pace;
}

// Small limits reach rare branches: segments that end, logs that are read back, refusals.
NodeOptions draw_node(std::uint64_t seed) {
    Random random = stream(seed, 4);
    NodeOptions node;
    node.segment_bytes = 1'024 << random.below(7);
    node.state.replay_bytes = 2'000 << random.below(6);
    RaftOptions& raft = node.raft;
    raft.heartbeat = between(random, 40ms, 100ms);
    raft.election_timeout_min = raft.heartbeat * 3 + between(random, 50ms, 300ms);
    raft.election_timeout_max = raft.election_timeout_min + between(random, 50ms, 500ms);
    raft.storage_stall = between(random, 300ms, 2s);
    if (random.below(3) == 0) raft.append_bytes_max = 1 + random.below(2'000);
    if (random.below(3) == 0) raft.in_flight_bytes_max = 1 + random.below(4'000);
    if (random.below(3) == 0) raft.catch_up_bytes_max = 1 + random.below(2'000);
    if (random.below(2) == 0) raft.tail_bytes_max = random.below(4'000);
    if (random.below(4) == 0) raft.uncommitted_bytes_max = 200 + random.below(4'000);
    if (random.below(3) == 0) raft.apply_bytes_max = 1 + random.below(2'000);
    const std::uint64_t style = random.below(4);
    raft.fast_failover = style != 0;
    // Within the drift that clocks get in such a run.
    if (style == 1) {
        raft.fast_failover = false;
        raft.lease = raft.election_timeout_min * 65 / 100;
        raft.clock_drift_percent = 20;
    }
    // The load of a run is light, so only a burst of one message makes a leader defer followers.
    if (stream(seed, 19).below(2) == 0)
        raft.pacing = {.delay = raft.heartbeat, .burst_messages = 1};
    // A negative margin counts nearly every proposal as congested.
    if (stream(seed, 20).below(2) == 0) node.gateway.batching = {.delay = 10ms, .margin = -1s};
    node.gateway.leases = raft.lease.has_value();
    node.keep_bytes = 1'024 << random.below(9);
    if (random.below(2) == 0) node.state.replay_entries = 5 + random.below(100);
    node.keep_entries = 1 + random.below(random.below(3) == 0 ? 20 : 2'000);
    raft.snapshot_piece_bytes = 4'000 << random.below(4);
    raft.snapshot_in_flight_max = 1 + random.below(5);
    raft.snapshot_bytes_per_second = 40'000 << random.below(6);
    node.gateway.session_life_ms =
        one_of(random, std::array<std::uint64_t, 4>{kSessionLifeMs, kSessionLifeMs, 1'000, 5'000});
    return node;
}

// In half of the runs with leases, each start of a node draws its own timeouts, with or without a
// lease. Long leases are the most frequent choice, so that a quorum often promises one.
void draw_timings(std::uint64_t seed, NodeOptions& node) {
    const RaftOptions& raft = node.raft;
    if (!raft.lease || stream(seed, 17).below(2) == 0) return;
    const Duration least = raft.election_timeout_min, most = raft.election_timeout_max;
    const Timing long_lease{3 * least, 2 * least + most, 3 * *raft.lease, false};
    node.timings = {long_lease,
                    long_lease,
                    long_lease,
                    {least, most, raft.lease, false},
                    {least, most, std::nullopt, false},
                    {least, most, std::nullopt, true}};
}

// And limits that few clients ever reach: of the pieces of the past that a watch reads, of the
// queues of slow readers, of what is remembered of commands and sessions.
void draw_small_limits(std::uint64_t seed, NodeOptions& node) {
    Random random = stream(seed, 10);
    StreamLimits& streams = node.gateway.streams;
    if (random.below(2) == 0) node.past_piece_bytes = 1 + random.below(1'000);
    if (random.below(3) == 0) streams.client_messages_max = 1 + random.below(8);
    if (random.below(4) == 0) streams.client_bytes_max = 1 + random.below(2'000);
    if (random.below(6) == 0) streams.bytes_max = 1 + random.below(4'000);
    if (random.below(2) == 0) node.state.outcome_notes.page_bytes = 1 + random.below(60);
    if (random.below(6) == 0) node.state.outcome_notes.bytes_max = 20 + random.below(400);
    if (random.below(3) == 0) node.state.sessions.numbers_max = 1 + random.below(4);
    if (random.below(6) == 0) node.state.sessions.outcome_bytes_max = 1 + random.below(200);
    if (random.below(6) == 0) node.state.sessions.sessions_max = 1 + random.below(4);
    constexpr std::array<std::uint64_t, 3> kGaps{1, 30, kIncarnationGap};
    node.raft.incarnation_gap = one_of(random, kGaps);
    if (random.below(8) == 0) node.state.sampled_keys_max = 3 + random.below(14);
}

// Keys reach the base only through flushes, so half of these runs flush after a few entries.
void draw_cache(const RunOptions& options, NodeOptions& node) {
    Random random = stream(options.seed, 52);
    const bool drawn = random.below(4) == 0;
    if (!options.cold_cache.value_or(drawn)) return;
    node.cache_miss_percent = one_of(random, std::array<std::uint64_t, 3>{10, 50, 100});
    if (random.below(2) == 0) node.state.replay_entries = 2 + random.below(10);
    node.tombstones_per_move = one_of(random, std::array<std::uint64_t, 3>{0, 2, 1'000});
}

// The limits on what commands cause, on watches, and on the work of one turn.
void draw_command_limits(std::uint64_t seed, Plan& plan) {
    Random random = stream(seed, 33);
    KvLayersOptions& state = plan.node.state;
    WorkloadOptions& load = plan.workload;
    const auto sometimes = [&](std::uint64_t one_in, auto& limit, std::uint64_t least,
                               std::uint64_t most) {
        const std::uint64_t small = least + random.below(most - least + 1);
        if (random.below(one_in) != 0) return false;
        limit = small;
        return true;
    };
    if (sometimes(16, plan.node.work_max, 1,
                  3)) {  // a command takes several turns, so turns are short
        plan.pace.work = Duration(0);
        plan.pace.burst_max = std::min<Duration>(plan.pace.burst_max, 100us);
        plan.pace.timer_max = std::min<Duration>(plan.pace.timer_max, 100us);
    }
    if (!load.store) return;
    sometimes(4, state.commands.leases_max, 1, 4);
    sometimes(4, state.commands.quotas_max, 1, 2);
    if (sometimes(4, state.commands.lease_expiry_max, 1, 4))
        state.commands.portion_before_commands = state.commands.portion_otherwise = 1;
    sometimes(4, state.commands.written_bytes_max, 20'000, 50'000);
    sometimes(4, state.commands.walked_keys_max, 0, 4);
    sometimes(3, state.outcome_notes.inline_bytes_max, 0, 20);
    sometimes(6, state.outcome_notes.appended_bytes_max, 0, 2'000);
    if (sometimes(3, state.sessions.sessions_max, 3, 8)) load.session_life = {};
    if (sometimes(6, state.sessions.bytes_max, 1'000, 4'000)) load.session_life = {};
    if (!load.named && sometimes(8, plan.node.gateway.watches_max, 1, 2))
        load.watchers = load.lockers = 0;  // these clients insist on a watch
    // A range deletion then takes several turns, and later commands overtake it.
    state.deletions.detach_after_keys = 1;
    if (plan.node.work_max > 200 && sometimes(4, plan.node.work_max, 100, 200))
        plan.pace.work = std::min(plan.pace.work, Duration(1'000));
    sometimes(4, state.deletions.overtaking_bytes_max, 0, 2'000);
    sometimes(2, plan.node.gateway.read_groups_max, 1, 2);
    load.limits = state.commands;
    load.bulky = plan.node.raft.pieces.huge_bytes == PieceOptions().huge_bytes &&
                 plan.node.work_max >= 1'000;
}

// In most runs many values count as large, and few of them are in memory.
LargeValueOptions draw_values(std::uint64_t seed) {
    Random random = stream(seed, 13);
    LargeValueOptions values;
    values.threshold = one_of(random, std::array<std::uint64_t, 6>{0, 1, 1, 12, 30, 200});
    values.cache_bytes = one_of(random, std::array<std::uint64_t, 4>{0, 0, 2'000, 1 << 20});
    if (random.below(6) == 0) values.index_bytes_max = random.below(1'000);
    values.file_bytes = 200 << random.below(7);
    values.slack_bytes = random.below(4'000);
    values.collect_rate = 10'000 << random.below(8);
    return values;
}

void draw_history(std::uint64_t seed, KvLayersOptions& state) {
    Random random = stream(seed, 16);
    state.history =
        one_of(random, std::array<HistoryLimits, 4>{
                           {{}, {.time_ms = 5'000}, {.revisions = 1'000}, {.bytes = 8'000}}});
    state.segment_bytes = 100 << random.below(8);
    state.record_cache_bytes = random.below(2) ? 2'000 << random.below(10) : 0;
    state.values.cache_grows = random.below(2) == 0;
}

void draw_trails(std::uint64_t seed, NodeOptions& node) {
    Random random = stream(seed, 18);
    node.audit = random.below(4) == 0;
    node.archive = random.below(4) == 0;
}

// In some runs many bodies count as huge, or are throttled. Not where bits of values change: in a
// sideloaded body that is damage to the log, after which a node does not start.
void draw_pieces(std::uint64_t seed, Plan& plan) {
    Random random = stream(seed, 15);
    RaftOptions& raft = plan.node.raft;
    if (random.below(3) == 0 && !has(plan.faults, Fault::state_rot))
        plan.node.gateway.pieces =
            raft.pieces = {40 + random.below(100), 20 + random.below(100), 100ms};
    if (random.below(6) == 0) raft.throttle = {true, random.below(60), 1 + random.below(500)};
}

WorkloadOptions draw_workload(const RunOptions& options, const Plan& plan) {
    Random random = stream(options.seed, 5);
    WorkloadOptions load;
    load.seed = random.next();
    load.clients = 2 + random.below(5);
    if (options.clients) load.clients = *options.clients;
    load.keys = 2 + random.below(8);
    load.think_max = spread(random, 200ms, 2s);
    load.timeout_min = between(random, 100ms, 500ms);
    load.timeout_max = load.timeout_min + between(random, 100ms, 3s);
    load.value_bytes_max = one_of(random, std::array<std::size_t, 4>{16, 64, 64, 500});
    // A value takes no more round trips than its client's timeout has room for.
    load.value_bytes_large =
        std::min(load.value_bytes_large, 4 * plan.node.raft.pieces.piece_bytes);
    load.value_bytes_max = std::min(load.value_bytes_max, load.value_bytes_large);
    load.way_max = spread(random, 200us, 20ms);
    load.lost = has(plan.faults, Fault::loss) ? rate(random, 50'000) : 0;
    load.leases = plan.node.raft.lease.has_value();
    load.elections = has(plan.faults, Fault::elect);
    load.with_sessions = random.below(load.clients + 1);
    if (plan.node.state.sessions.sessions_max == SessionLimits().sessions_max)
        load.session_life = std::chrono::milliseconds(plan.node.gateway.session_life_ms);
    load.transactions = random.below(2) == 0;
    load.times = random.below(2) == 0;
    load.fastest_clock = *std::max_element(plan.clock_rates.begin(), plan.clock_rates.end());
    load.fastest_clock = std::max(load.fastest_clock, NodeClock::kTrueRate);
    load.watchers = stream(options.seed, 8).below(4);
    Random locks = stream(options.seed, 12);
    load.lockers = one_of(locks, std::array<std::size_t, 4>{0, 2, 3, 5});
    if (load.clients == 0) load.watchers = load.lockers = 0;
    load.proxies = has(plan.faults, Fault::proxy);
    load.named = has(plan.faults, Fault::keys) && load.clients > 0;
    load.store = has(plan.faults, Fault::store) && load.clients > 0;
    return load;
}

std::vector<std::int64_t> draw_clocks(const RunOptions& options, const Plan& plan) {
    Random random = stream(options.seed, 6);
    // With leases within the drift that they allow for; often at its ends.
    const std::int64_t slowest = plan.node.raft.lease ? 800'000 : 500'000;
    const std::int64_t fastest = plan.node.raft.lease ? 1'200'000 : 2'000'000;
    std::vector<std::int64_t> rates;
    for (std::size_t n = 0; n < plan.nodes + plan.spares; ++n) {
        const auto between = static_cast<std::int64_t>(random.below(fastest - slowest));
        const auto rate = one_of(random, std::array{slowest, slowest + between, fastest});
        rates.push_back(has(plan.faults, Fault::clock) ? rate : NodeClock::kTrueRate);
    }
    return rates;
}

std::vector<FaultEvent> draw_strikes(const RunOptions& options, const Faults& faults) {
    Random random = stream(options.seed, 7);
    const Duration gap = spread(random, 300ms, 10s);
    std::vector<FaultEvent> strikes;
    Duration at = between(random, 0ms, gap);
    for (std::size_t number = 0; at < options.duration; ++number) {
        Random own = stream(options.seed, 1'000 + number);
        FaultEvent strike{.number = number, .at = at};
        strike.fault = static_cast<Fault>(kFirstStrike + own.below(kStrikes));
        strike.lasts = spread(own, 20ms, 8s);
        strike.seed = own.next();
        const bool changes = stream(options.seed, 1'000'000 + number).below(4) == 0;
        if (changes && has(faults, Fault::membership)) strike.fault = Fault::membership;
        const std::uint64_t rare = stream(options.seed, 2'000'000 + number).below(16);
        if (rare < 2 && has(faults, Fault::repair)) strike.fault = Fault::repair;
        if (rare == 2 && has(faults, Fault::chase)) strike.fault = Fault::chase;
        if (rare == 3 && has(faults, Fault::suspend)) strike.fault = Fault::suspend;
        if (rare == 4 && has(faults, Fault::restore)) strike.fault = Fault::restore;
        if (rare == 5 && has(faults, Fault::forge)) strike.fault = Fault::forge;
        const bool loses = stream(options.seed, 3'000'000 + number).below(8) == 0;
        if (loses && has(faults, Fault::lost_disk)) strike.fault = Fault::lost_disk;
        const bool rots = stream(options.seed, 4'000'000 + number).below(6) == 0;
        if (rots && has(faults, Fault::state_rot)) strike.fault = Fault::state_rot;
        const bool moves = stream(options.seed, 5'000'000 + number).below(12) == 0;
        if (moves && has(faults, Fault::move)) strike.fault = Fault::move;
        const std::uint64_t disks = stream(options.seed, 6'000'000 + number).below(16);
        if (disks == 0 && has(faults, Fault::mixed_disks)) strike.fault = Fault::mixed_disks;
        if (disks == 1 && has(faults, Fault::old_disk)) strike.fault = Fault::old_disk;
        const bool survives = stream(options.seed, 7'000'000 + number).below(48) == 0;
        if (survives && has(faults, Fault::recover)) strike.fault = Fault::recover;
        at += between(own, gap / 10, gap * 2);
        const auto& wanted = options.strikes;
        const bool kept = !wanted || std::ranges::contains(*wanted, number);
        if (kept && has(faults, strike.fault)) strikes.push_back(strike);
    }
    return strikes;
}

}  // namespace

std::vector<std::uint32_t> draw_priorities(std::uint64_t seed, std::size_t nodes) {
    Random random = stream(seed, 9);
    if (random.below(4) != 0) return {};
    std::vector<std::uint32_t> priorities(nodes);
    for (std::uint32_t& priority : priorities)
        priority = static_cast<std::uint32_t>(random.below(3));
    return priorities;
}

// In some runs work takes time, and turns are short: batches are half done between two of them.
void draw_work(std::uint64_t seed, Plan& plan) {
    Random random = stream(seed, 11);
    if (random.below(4) != 0) return;
    plan.node.work_max = 100 << random.below(8);
    const Duration turn = spread(random, 10us, 2ms);
    plan.pace.work = turn * 1'000 / static_cast<Duration::rep>(plan.node.work_max);
}

Plan make_plan(const RunOptions& options) {
    Random random = stream(options.seed, 0);
    Plan plan;
    plan.asked = options;
    plan.nodes = one_of(random, std::array<std::size_t, 4>{3, 3, 5, 7});
    if (options.nodes) plan.nodes = *options.nodes;
    plan.faults = draw_faults(options);
    if (has(plan.faults, Fault::membership) || has(plan.faults, Fault::recover))
        plan.spares = kSpares;
    if (options.spares) plan.spares = *options.spares;
    plan.weather = draw_weather(options.seed, plan.faults);
    plan.pace = draw_pace(options.seed);
    if (has(plan.faults, Fault::hang) && stream(options.seed, 14).below(4) == 0)
        plan.pace.read_stall_max = 2s;
    plan.node = draw_node(options.seed);
    draw_timings(options.seed, plan.node);
    draw_small_limits(options.seed, plan.node);
    plan.node.state.values = draw_values(options.seed);
    draw_work(options.seed, plan);
    draw_pieces(options.seed, plan);
    plan.priorities = draw_priorities(options.seed, plan.nodes + plan.spares);
    plan.clock_rates = draw_clocks(options, plan);
    plan.workload = draw_workload(options, plan);
    if (plan.workload.store) draw_history(options.seed, plan.node.state);
    draw_trails(options.seed, plan.node);
    draw_command_limits(options.seed, plan);
    draw_cache(options, plan.node);
    plan.node.state.machine = options.machine;
    if (options.machine) plan.node.gateway.machine_version = options.machine->version;
    if (plan.workload.named) plan.node.gateway.keys = auth::Founding{KeyClients::key(0)};
    plan.strikes = draw_strikes(options, plan.faults);
    return plan;
}

}  // namespace raftbus::sim
