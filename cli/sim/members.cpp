// SPDX-License-Identifier: MPL-2.0
// members: the console's commands that change the members.
#include <fmt/format.h>

#include "cli/sim/console.hpp"
#include "cli/sim/words.hpp"
#include "messages/text.hpp"
#include "sim/clients/client_frames.hpp"

namespace raftbus::cli {
namespace {

using namespace std::chrono_literals;

constexpr Duration kChangePatience = 10s;

}  // namespace

std::size_t SimConsole::nodes() const {
    const sim::Cluster& cluster = simulation_.cluster();
    std::uint32_t last = 1;
    for (std::uint32_t n = 1; n <= cluster.size(); ++n)
        if (cluster.born(n)) last = n;
    return last;
}

// Sends the change to the leader as if from its gateway.
void SimConsole::change(const MemberChange& wanted,
                        const std::function<bool(const Configuration&)>& done) {
    sim::Cluster& cluster = simulation_.cluster();
    if (!run_until([&] { return cluster.leader().has_value(); }, kChangePatience))
        throw Failure(Exit::not_executed, "there is no leader", "run 2s advances time");
    act([&] {
        cluster.send({*cluster.leader(), ActorName::gateway},
                     {*cluster.leader(), ActorName::replicator},
                     ChangeMembers{ChangeNumber(line_number_ + 1), wanted});
    });
    const auto is_done = [&] {
        const auto now = cluster.configuration();
        return now && !now->joint() && done(*now);
    };
    if (run_until(is_done, kChangePatience)) return;
    const auto now = cluster.configuration();
    throw Failure(Exit::not_executed,
                  now ? fmt::format("the change is not complete: the members are {}", to_text(*now))
                      : "there is no leader",
                  "a majority of the new voters must answer, and at least one voter must remain");
}

Exit SimConsole::add(const Words& words) {
    sim::Cluster& cluster = simulation_.cluster();
    const std::uint32_t node = sim_node_from(words.front(), cluster.size());
    if (node != nodes() + 1)
        throw Failure(Exit::refused, fmt::format("node {} is not the next node to add", node),
                      nodes() < cluster.size() ? fmt::format("use add {}", nodes() + 1)
                                               : "there are no more nodes to add");
    change({ChangeKind::add, sim::simulated_member(NodeId(node), true)},
           [&](const Configuration& now) { return now.find(NodeId(node)) != nullptr; });
    act([&] { cluster.join(node); });
    const auto votes = [&] {
        const auto now = cluster.configuration();
        return now && !now->joint() && now->voter(NodeId(node));
    };
    if (run_until(votes, kChangePatience)) return Exit::done;
    throw Failure(Exit::not_executed, fmt::format("node {} is still a learner", node),
                  "it becomes a voter once it has caught up");
}

Exit SimConsole::remove(const Words& words) {
    const NodeId node(node_in(words));
    change({ChangeKind::remove, {node}},
           [&](const Configuration& now) { return now.was_removed(node); });
    return Exit::done;
}

}  // namespace raftbus::cli
