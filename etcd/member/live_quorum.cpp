// SPDX-License-Identifier: MPL-2.0
#include "etcd/member/live_quorum.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>

#include "base/program/failure.hpp"

namespace raftbus::etcd::member {
namespace {

bool is_quorum_in(const Configuration& configuration, const std::set<std::string>& peers) {
    const auto is_among_peers = [&](NodeId voter) {
        return peers.contains(configuration.find(voter)->peer);
    };
    return std::ranges::all_of(configuration.voter_sets(), [&](const std::vector<NodeId>& voters) {
        return 2 * std::ranges::count_if(voters, is_among_peers) > std::ssize(voters);
    });
}

}  // namespace

// The peers may know voters that were added while this member was down. A peer that is down gets a
// short time, because the members of a cluster often restart together.
void refuse_recovery_beside_quorum(const Inspection& own, const PeerAccess& access,
                                   spdlog::logger& log) {
    const std::optional<Configuration> stored = own.configuration();
    if (!stored || !own.identity) return;
    PeerSurvey survey(access);
    const auto ask_others = [&](const Configuration& configuration) {
        for (const raftbus::Member& member : configuration.everybody())
            if (member.node != own.identity->node) survey.ask(member.peer);
    };
    ask_others(*stored);
    for (WaitForPeers wait(log);;) {
        std::set<std::string> live;
        std::vector<Configuration> views;
        for (const auto& [peer, answer] : survey.answers()) {
            if (!answer.cluster || answer.cluster->configuration.cluster != stored->cluster)
                continue;
            live.insert(peer);
            ask_others(views.emplace_back(answer.cluster->configuration));
        }
        if (std::ranges::any_of(views, [&](const auto& view) { return is_quorum_in(view, live); }))
            throw Failure(Exit::refused,
                          fmt::format("--force-new-cluster would remove the members at {}, which "
                                      "form a quorum and may have newer writes",
                                      fmt::join(live, " and ")),
                          "remove the flag, and start this member again");
        const auto is_open = [&](const auto& entry) {
            const PeerAnswer& answer = entry.second;
            return answer.presence == PeerAnswer::Presence::unknown ||
                   (!answer.cluster && wait.waited() < 2 * access.election_timeout);
        };
        if (std::ranges::none_of(survey.answers(), is_open)) return;
        wait.pause("asking the other members before --force-new-cluster removes them");
    }
}

}  // namespace raftbus::etcd::member
