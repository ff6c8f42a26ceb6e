// SPDX-License-Identifier: MPL-2.0
#include "actors/replicator/configuration_news.hpp"

#include <algorithm>
#include <utility>

#include "messages/text.hpp"

namespace raftbus {

void ConfigurationNews::tell(const Partners& partners) {
    const LogIndex in_force = log_.configurations().in_force().index;
    const Configured configured{{in_force, log_.tail().term_at(in_force).value_or(Term())},
                                log_.committed_configuration().index};
    const Known now{configured, partners.peers ? partners.peers->size() : 0, partners.leader};
    if (bus_told_ == now) return;  // nor is there anything new for the others
    connections_ = connections(partners);
    const Reconfigured news = this->news();
    // Election takes the voters only as a hint: votes are judged under the fence.
    if (std::exchange(election_told_, configured) != configured)
        context_.tell(ActorName::election, news);
    tell_gateway();
    bus_told_ = now;
    context_.tell(ActorName::bus, news);  // The bus learns whom to connect to, and whom to refuse.
}

void ConfigurationNews::removed() {
    removed_ = true;
    tell_gateway();
}

// What is committed about the cluster, and whether this node still belongs to it.
void ConfigurationNews::tell_gateway() {
    const Configuration& committed = log_.committed_configuration().configuration;
    const ClusterChanged news{committed.version, committed.incarnation,
                              removed_ || committed.was_removed(context_.self().node)};
    if (gateway_told_ == news) return;
    if (gateway_told_.version != news.version)
        context_.log(LogLevel::info, "the cluster version is " + std::to_string(news.version));
    gateway_told_ = news;
    context_.tell(ActorName::gateway, news);
}

Reconfigured ConfigurationNews::news() const {
    const Configurations::Entry& in_force = log_.configurations().in_force();
    const Configurations::Entry& committed = log_.committed_configuration();
    const auto may_count = log_.configurations().from(log_.commit());
    const bool votes = std::ranges::any_of(may_count, [&](const Configurations::Entry* entry) {
        return entry->configuration.voter(context_.self().node);
    });
    return {.index = in_force.index,
            .configuration = in_force.configuration,
            .peers = connections_,
            .removed = committed.configuration.removed,
            .committed = committed.index,
            .votes = votes};
}

// The members of the configuration in force and of the one before it, which is in force again if
// the last one is truncated. Earlier ones cannot be: a leader appends one only when the last one is
// committed. (After a start, what this node knows to be committed may be many configurations old.)
// And the partners that are members no longer: removed peers that a leader still tells so, or a
// leader that was removed and finishes its term.
std::vector<Member> ConfigurationNews::connections(const Partners& partners) const {
    constexpr std::size_t kMayBeInForce = 2;
    std::map<NodeId, Member> members;
    const auto entries = log_.configurations().from(log_.commit());
    const std::size_t first = entries.size() - std::min(entries.size(), kMayBeInForce);
    for (std::size_t i = first; i < entries.size(); ++i)
        for (const Member& member : entries[i]->configuration.everybody())
            members.insert_or_assign(member.node, member);
    // A former member is gone if a new one has its address.
    const auto is_taken = [&](const std::string& address) {
        return std::ranges::any_of(members,
                                   [&](const auto& entry) { return entry.second.peer == address; });
    };
    for (const Member& member : connections_)
        if (partners.contain(member.node) && (member.peer.empty() || !is_taken(member.peer)))
            members.try_emplace(member.node, member);
    members.erase(context_.self().node);
    std::vector<Member> list;
    for (auto& [node, member] : members) list.push_back(std::move(member));
    return list;
}

}  // namespace raftbus
