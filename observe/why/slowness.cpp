// SPDX-License-Identifier: MPL-2.0
#include "observe/why/slowness.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/program/display.hpp"
#include "base/program/output.hpp"
#include "messages/protocol/field.hpp"
#include "observe/why/stages.hpp"

namespace raftbus::observe {
namespace {

// True if the node has not yet applied what it knew to be committed in the earlier look.
bool has_backlog(const NodeLook& node, const Look& before) {
    const NodeLook* earlier = before.find(node.node);
    return node.status && earlier &&
           node[Field::applied].number() < (*earlier)[Field::commit].number();
}

// Describes slow requests that spend their time in no measured stage.
Finding waiting_requests(const Service& service, const Look& before, const Look& now) {
    constexpr std::uint64_t kQueueFrom = 64;
    const std::string slow = "requests take " + latency_text(service.slow_time());
    const NodeLook& busiest = *std::ranges::max_element(
        now.nodes, {}, [](const NodeLook& node) { return node[Field::in_flight].number(); });
    const std::uint64_t in_flight = busiest[Field::in_flight].number();
    const bool is_behind = has_backlog(busiest, before);
    if (!is_behind && in_flight < kQueueFrom)
        return {.kind = "slow",
                .text = slow + ", and no disk, link, CPU or queue accounts for that.",
                .advice = "`raftbus trace why slow` examines the last slow request."};
    return {.kind = "slow",
            .node = busiest.node,
            .text = is_behind
                        ? fmt::format("{}, mostly while {} applies earlier entries.", slow,
                                      busiest.name())
                        : fmt::format("{}, mostly in the queues of {}, which hold {} requests.",
                                      slow, busiest.name(), grouped(in_flight)),
            .advice = "`raftbus top` shows which clients send the most.",
            .label = "requests are queued"};
}

Finding failing_requests(const Service& service) {
    return {.kind = "failing",
            .text = service.errors_text() + ".",
            .advice = "`raftbus trace last 1m --errors` shows their clients and messages."};
}

}  // namespace

// A symptom counts if both parts of the period show it, so that one hiccup is no finding.
Slowness slowness_of(const Looks& looks, const std::set<std::uint64_t>& cut_off) {
    const Look& now = looks.back();
    const std::optional<Looks::SplitPeriod> period = looks.split(kLasting);
    const Look& start = period ? period->first : looks.front();
    if (&start == &now) return {};
    Slowness result{.service = service_between(start, now)};
    const Service& service = result.service;
    const std::vector<StageDelay> stages = stage_delays(start, now, cut_off);
    if (!period) {
        result.provisional = service.slow_time() > Duration() || service.is_failing() ||
                             std::ranges::contains(stages, true, &StageDelay::is_slow);
        return result;
    }

    const Service early = service_between(start, period->middle);
    const Service late = service_between(period->middle, now);
    const bool is_slow =
        service.is_slow_throughout() ||
        std::min({early.slow_time(), late.slow_time(), service.slow_time()}) > Duration();
    const auto slowest = is_slow ? slowest_stage(start, now, cut_off) : std::nullopt;
    if (slowest) {
        result.stages.push_back(slowest->finding);
        result.stages.back().text += " Slow requests spend most of their time there.";
    } else if (is_slow) {
        result.symptom = waiting_requests(service, period->middle, now);
    } else if (early.is_failing() && late.is_failing()) {
        result.symptom = failing_requests(service);
    }

    std::vector<StageDelay> of_parts = stage_delays(start, period->middle, cut_off);
    of_parts.append_range(stage_delays(period->middle, now, cut_off));
    for (const StageDelay& stage : stages) {
        const auto slow_parts = std::ranges::count_if(of_parts, [&](const StageDelay& part) {
            return part.is_slow && part.is_same_stage(stage);
        });
        if (slow_parts == 2 && !(slowest && slowest->is_same_stage(stage)))
            result.stages.push_back(stage.finding);
    }
    return result;
}

}  // namespace raftbus::observe
