// SPDX-License-Identifier: MPL-2.0
#include "observe/why/stages.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <ranges>

#include "messages/incident.hpp"
#include "messages/protocol/field.hpp"
#include "observe/why/service.hpp"

namespace raftbus::observe {
namespace {

using Stage = StageDelay::Stage;

double share_of(Duration part, Duration whole) {
    return whole > Duration() ? std::min(seconds_in(part) / seconds_in(whole), 1.0) : 0;
}

// Takes the durations of something that happens one at a time. Returns the duration of the one that
// is under way at a random moment of the period, on average.
Duration delay_by(const TimeBuckets& durations, Duration period) {
    const double share = share_of(Duration(durations.sum_us), period);
    return std::chrono::duration_cast<Duration>(weighted_mean_of(durations) * share);
}

// A message passes three threads of a node, and each of them can be late.
Duration delay_by_lateness(const TimeBuckets& delays, Duration period) {
    return std::max(delay_by(delays, period), 3 * mean_of(delays));
}

// One node in the period that is measured. A node that has not answered has no growth.
struct NodePeriod {
    const NodeLook& look;
    Counters growth;

    Duration starvation() const {
        return delay_by_lateness(growth.lateness.starved, growth.lateness.measured);
    }
    Duration lateness() const {
        return delay_by_lateness(growth.lateness.late, growth.lateness.measured);
    }
    Duration applying() const {
        return std::max(delay_by(growth.of(ActorName::state_machine).turns, growth.time),
                        look.figures.of(ActorName::state_machine).turn_age);
    }
    bool is_throttled() const { return share_of(growth.throttled, growth.time) >= 0.1; }
    // A state machine that waits, as for a disk, keeps the main thread from running too.
    bool waits_in_apply() const {
        return !is_throttled() &&
               4 * applying() >= 3 * delay_by(growth.lateness.starved, growth.lateness.measured);
    }
};

StageDelay cpu_stage(const NodePeriod& node) {
    const Lateness& lateness = node.growth.lateness;
    const double share = share_of(Duration(lateness.starved.sum_us), lateness.measured);
    std::string_view cause = "Its process is paused or swapped out, or its machine is paused";
    std::string_view advice = "Look for signals, swapping and stolen time there: `vmstat 1`.";
    if (node.is_throttled()) {
        cause = "The CPU limit of its control group throttles it";
        advice = "Raise the CPU limit of its container or service.";
    } else if (share_of(lateness.cpu_wait, node.growth.time) >= share / 2) {
        cause = "Other threads or programs occupy the CPUs";
        advice = "Find them on that machine with `top`, or give the node CPUs of its own.";
    }
    const bool is_cause = !node.waits_in_apply();
    return {
        .stage = Stage::cpu,
        .node = node.look.node,
        .delay = is_cause ? node.starvation() : Duration(),
        .is_slow = is_cause && delay_by(lateness.starved, lateness.measured) >= kSlowFrom,
        .finding = {.kind = "starved",
                    .node = node.look.node,
                    .text = fmt::format("{} waits for a CPU during {:.0f} % of the time, for {} "
                                        "at a stretch. {}.",
                                        node.look.name(), 100 * share,
                                        latency_text(weighted_mean_of(lateness.starved)), cause),
                    .advice = std::string(advice),
                    .label = "waits for a CPU"}};
}

StageDelay apply_stage(const NodePeriod& node) {
    const Duration delay = node.waits_in_apply() ? node.applying() : Duration();
    const Duration step =
        std::max(weighted_mean_of(node.growth.of(ActorName::state_machine).turns), node.applying());
    return {.stage = Stage::apply,
            .node = node.look.node,
            .delay = delay,
            .is_slow = delay >= kSlowFrom,
            .finding = {.kind = "slow-apply",
                        .node = node.look.node,
                        .text = fmt::format("{} is slow in applying entries: a step of its state "
                                            "machine takes {}.",
                                            node.look.name(), latency_text(step)),
                        .advice = "`raftbus top` shows the slowest requests and their clients.",
                        .label = "applies slowly"}};
}

StageDelay disk_stage(const NodePeriod& node) {
    const TimeBuckets& syncs = node.growth.syncs;
    const Duration delay =
        std::max({mean_of(syncs), delay_by(syncs, node.growth.time), node.look.disk_wait()}) -
        (node.waits_in_apply() ? Duration() : node.starvation());
    const Duration sync = std::max(weighted_mean_of(syncs), node.look.disk_wait());
    return {.stage = Stage::disk,
            .node = node.look.node,
            .delay = std::max(delay, Duration()),
            .is_slow = delay >= kSlowFrom,
            .finding = {.kind = "slow-disk",
                        .node = node.look.node,
                        .text = fmt::format("{}'s disk is slow: {:.0f} ms{} for a sync.",
                                            node.look.name(), 1e3 * seconds_in(sync),
                                            sync == node.look.disk_wait() ? " or more" : ""),
                        .advice = std::string(kSlowDiskAdvice)}};
}

// What one node has measured of the traffic from another.
struct Direction {
    const NodePeriod &from, &to;

    const node::PeerCounters& counters() const { return to.growth.of_peer(from.look.node); }
    Duration round_trip() const {
        return std::max(mean_of(counters().round_trips),
                        to.look.figures.of_peer(from.look.node).unanswered);
    }
    double kilobits_per_second() const {
        return 8e-3 * static_cast<double>(counters().bytes) / seconds_in(to.growth.time);
    }
    std::string text() const { return "from " + from.look.name() + " to " + to.look.name(); }
};

// If one end has no counters, only lost packets are evidence, because that end may itself be late.
std::optional<StageDelay> link_stage(const NodePeriod& leader, const NodePeriod& follower) {
    const Direction out{leader, follower}, back{follower, leader};
    const Duration round_trip = std::max(out.round_trip(), back.round_trip());
    const Duration delay = round_trip - leader.lateness() - follower.lateness();
    const std::uint64_t gaps =
        out.counters().packets_after_gaps + back.counters().packets_after_gaps;
    const std::uint64_t packets = out.counters().packets + back.counters().packets;
    const bool loses_packets = gaps >= 2 && 50 * gaps >= packets;
    if (!loses_packets && (leader.growth.empty() || follower.growth.empty())) return std::nullopt;
    const bool is_out_busier =
        !follower.growth.empty() && out.counters().bytes >= back.counters().bytes;
    const Direction& busier = is_out_busier ? out : back;
    std::string text = fmt::format(
        "the link between {} and {} is slow: a round trip takes {}, while it carries {:.0f} kbit/s "
        "{}.",
        leader.look.name(), follower.look.name(), latency_text(round_trip),
        busier.kilobits_per_second(), busier.text());
    if (loses_packets)
        text += fmt::format(" The link loses packets: {} of {} have arrived after a gap.", gaps,
                            packets);
    return StageDelay{
        .stage = Stage::link,
        .node = follower.look.node,
        .delay = std::max(delay, Duration()),
        .is_slow = delay >= kSlowFrom || loses_packets,
        .finding = {.kind = "slow-link",
                    .node = follower.look.node,
                    .text = std::move(text),
                    .advice = "Measure the loss, delay and bandwidth between these machines: "
                              "`mtr`, `iperf3`.",
                    .label = "slow link to " + leader.look.name()}};
}

// Returns the ID of the leader, or else of the node that another one follows, or else 0.
std::uint64_t followed_node_in(const Look& look) {
    if (const NodeLook* leader = look.leader()) return leader->node;
    for (const NodeLook& node : look.nodes)
        if (const std::uint64_t followed = node[Field::leader].number()) return followed;
    return 0;
}

// Returns the nodes for which the slow requests wait: the nodes that have received them, the
// leader, and the fastest followers that complete a quorum.
std::set<std::uint64_t> nodes_on_the_way(const Look& before, const Look& after,
                                         const std::vector<StageDelay>& stages,
                                         const std::set<std::uint64_t>& cut_off) {
    const std::uint64_t leader = followed_node_in(after);
    std::set<std::uint64_t> nodes{leader};
    std::multimap<Duration, std::uint64_t> followers;
    std::size_t voters = 0;
    for (const NodeLook& node : after.nodes) {
        Service service;
        service.add(node.since(before.find(node.node)));
        if (service.slow_time() > Duration()) nodes.insert(node.node);
        if (node.kind != "voter") continue;
        ++voters;
        Duration delay{};
        for (const StageDelay& stage : stages)
            if (stage.node == node.node) delay += stage.delay;
        if (node.node != leader && (node.status || node.connected) && !cut_off.contains(node.node))
            followers.emplace(delay, node.node);
    }
    nodes.insert_range(followers | std::views::values | std::views::take(voters / 2));
    return nodes;
}

}  // namespace

std::vector<StageDelay> stage_delays(const Look& before, const Look& after,
                                     const std::set<std::uint64_t>& cut_off) {
    std::vector<NodePeriod> nodes;
    for (const NodeLook& node : after.nodes)
        nodes.push_back({node, node.since(before.find(node.node))});
    const auto leader = std::ranges::find(nodes, followed_node_in(after),
                                          [](const NodePeriod& node) { return node.look.node; });
    std::vector<StageDelay> stages;
    for (const NodePeriod& node : nodes) {
        if (!node.growth.empty())
            stages.append_range(std::array{cpu_stage(node), apply_stage(node), disk_stage(node)});
        if (leader == nodes.end() || &node == &*leader || cut_off.contains(node.look.node))
            continue;
        if (auto link = link_stage(*leader, node)) stages.push_back(*std::move(link));
    }
    return stages;
}

// A request can pass a stage several times, and pings see only part of what a lossy link does to
// it. A stage therefore counts from an eighth of the time on.
std::optional<StageDelay> slowest_stage(const Look& before, const Look& after,
                                        const std::set<std::uint64_t>& cut_off) {
    std::vector<StageDelay> stages = stage_delays(before, after, cut_off);
    const std::set<std::uint64_t> nodes = nodes_on_the_way(before, after, stages, cut_off);
    const Duration slow = service_between(before, after).slow_time();
    std::erase_if(stages, [&](const StageDelay& stage) {
        return !nodes.contains(stage.node) || (!stage.is_slow && 8 * stage.delay < slow);
    });
    if (stages.empty() || slow == Duration()) return std::nullopt;
    return std::ranges::max(stages, {}, &StageDelay::delay);
}

}  // namespace raftbus::observe
