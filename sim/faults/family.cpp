// SPDX-License-Identifier: MPL-2.0
#include "sim/faults/family.hpp"

#include <algorithm>

#include "actors/replicator/replicator.hpp"
#include "base/crc32c.hpp"
#include "storage/commands/command.hpp"

namespace raftbus::sim {

bool FaultState::all_are_bound(const Cluster& cluster) {
    if (bound) return true;  // A new or rebuilt node is bound when it first answers.
    for (std::uint32_t n = 1; n <= cluster.size(); ++n) {
        if (!cluster.born(n)) continue;
        if (!cluster.node(n).runs()) return false;
        const RaftLog& log = cluster.node(n).replicator().log();
        const auto& [index, now] = log.committed_configuration();
        if (index > log.durable() || !now.formed || now.joint()) return false;
        if (std::ranges::contains(now.members, 0U, &Member::disk)) return false;
    }
    return bound = true;
}

void FaultFamily::after(Duration wait, std::function<void()> action) {
    cluster_.after(wait, [this, action = std::move(action)] {
        if (!state_.healed) action();
    });
}

void FaultFamily::report(const FaultEvent& event, const std::string& what) const {
    cluster_.report("strike " + std::to_string(event.number) + ", " +
                    std::string(to_string(event.fault)) + ": " + what);
}

std::string FaultFamily::names(const Nodes& nodes) {
    std::string text;
    for (const std::uint32_t node : nodes)
        text += (text.empty() ? "n" : ",n") + std::to_string(node);
    return text;
}

std::string FaultFamily::length(const FaultEvent& event) {
    return "for " + std::to_string(event.lasts / 1ms) + " ms";
}

std::uint32_t FaultFamily::victim(Random& random) const {
    const auto leader = cluster_.leader();
    const auto anybody = static_cast<std::uint32_t>(random.below(cluster_.size()) + 1);
    return leader && random.below(5) < 2 ? leader->value : anybody;
}

FaultFamily::Nodes FaultFamily::shuffled(Random& random, std::uint32_t except) const {
    Nodes nodes;
    for (std::uint32_t n = 1; n <= cluster_.size(); ++n) nodes.push_back(n);
    for (std::size_t i = nodes.size(); i > 1; --i) std::swap(nodes[i - 1], nodes[random.below(i)]);
    std::erase(nodes, except);
    return nodes;
}

void FaultFamily::kill_if_alive(std::uint32_t node) {
    if (cluster_.node(node).alive()) cluster_.kill(node);
}

void FaultFamily::restart_later(std::uint32_t node, Duration wait) {
    after(wait, [this, node] {
        if (state_.rebuilding != NodeId(node) && !cluster_.node(node).alive()) cluster_.start(node);
    });
}

void FaultFamily::isolate_soon(std::uint32_t node, Duration time, Random& random) {
    const Nodes others = shuffled(random, node);
    const Duration wait(random.below(2'000));
    after(wait, [=, this] { cluster_.part({node}, others); });
    after(wait + time, [=, this] { cluster_.reunite({node}, others); });
}

// The commands delete a key that nobody sets. The proposal number is derived from the current time,
// so no gateway has used it.
void FaultFamily::append_filler(NodeId leader, std::uint64_t bytes) {
    const auto number = static_cast<std::uint64_t>(cluster_.now().time_since_epoch().count());
    const Term term = cluster_.node(leader).replicator().fence();
    Propose propose{term, ProposalNumber(number | std::uint64_t{1} << 63), 0, 0, {}};
    std::string body;
    for (; body.size() < bytes; ++propose.count)
        append_command(body, {.kind = CommandKind::erase, .key = "-"});
    propose.body_crc = crc32c(body);
    propose.body = SharedBytes::own(std::move(body));
    cluster_.send({leader, ActorName::gateway}, {leader, ActorName::replicator}, propose);
}

}  // namespace raftbus::sim
