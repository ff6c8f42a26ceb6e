// SPDX-License-Identifier: MPL-2.0
#include "etcd/member/switch_from_etcd.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>

#include "etcd/member/conversion_probes.hpp"
#include "etcd/switch/state_choice.hpp"
#include "etcd/switch/takeover.hpp"
#include "messages/peers/converted_cluster.hpp"
#include "messages/peers/member_advice.hpp"
#include "node/sd_notify.hpp"

namespace raftbus::etcd::member {
namespace {

// The cluster that this member enters.
struct Destination {
    Identity identity;
    std::optional<takeover::StateReport>
        chosen;  // It is unknown if an older release has made the switch.
};

Failure refusal_as_removed(const takeover::StateReport& own) {
    return {Exit::refused,
            fmt::format("this directory belongs to etcd's member {:x}, which is not in the "
                        "cluster's list of members",
                        own.member),
            add_member_advice()};
}

Destination destination_of(const takeover::StateReport& chosen, const takeover::StateReport& own) {
    if (chosen.find(own.member) == nullptr) throw refusal_as_removed(own);
    return {{chosen.cluster_name(), chosen.node_of(own.member), chosen.nodes()}, chosen};
}

// Returns nullopt for a cluster that has not begun with etcd's data.
std::optional<std::uint64_t> first_revision_of(std::string_view cluster) {
    if (!cluster.starts_with(kConvertedClusterPrefix)) return std::nullopt;
    cluster.remove_prefix(kConvertedClusterPrefix.size());
    std::uint64_t revision = 0;
    std::from_chars(cluster.data(), cluster.data() + cluster.size(), revision);
    return revision;
}

// Asks the members that any report lists, until their answers determine the destination.
class DestinationSearch {
public:
    DestinationSearch(const takeover::StateReport& own, const EtcdMemberSettings& settings,
                      const PeerAccess& access, spdlog::logger& log)
        : own_(own),
          own_peer_(own.find(own.member) != nullptr
                        ? own.find(own.member)->peer
                        : settings.self().peer_urls.front().peer_endpoint()),
          survey_(access),
          wait_(log) {
        ask_members_of(own);
    }

    Destination run() {
        for (;;) {
            answers_ = survey_.answers();
            if (std::optional<Destination> running = running_cluster()) return *running;
            const takeover::StateChoice choice = takeover::choose_state(own_, collect_reports());
            if (const auto* refusal = std::get_if<Failure>(&choice)) throw Failure(*refusal);
            if (const auto* missing = std::get_if<takeover::MissingReports>(&choice))
                wait_.pause(text_of(*missing));
            else if (own_.restored && !has_tried_all())
                wait_.pause("waiting to learn whether the other members were restored too");
            else if (is_any_converting() &&
                     !unverified_part_of(std::get<takeover::StateReport>(choice)).empty())
                wait_.pause(
                    "waiting for a member that is converting its data, to verify the newest state");
            else
                return destination_of(std::get<takeover::StateReport>(choice), own_);
        }
    }

    std::string unverified_part_of(const std::optional<takeover::StateReport>& chosen) {
        if (!chosen)
            return "the cluster's data is not verified against this member's copy, because an "
                   "older release has made the switch";
        std::vector<takeover::StateReport> reports = collect_reports();
        reports.push_back(own_);
        return takeover::unverified_part(*chosen, reports);
    }

private:
    void ask_members_of(const takeover::StateReport& report) {
        for (const takeover::ReportedMember& member : report.members)
            if (member.id != own_.member && member.peer != own_peer_) survey_.ask(member.peer);
    }

    std::vector<takeover::StateReport> collect_reports() {
        std::vector<takeover::StateReport> reports;
        for (const auto& [peer, answer] : answers_) {
            if (!answer.origin.own) continue;
            reports.push_back(*answer.origin.own);
            if (reports.back().cluster == own_.cluster) ask_members_of(reports.back());
        }
        return reports;
    }

    static bool is_converting(const PeerAnswer& answer) {
        return answer.origin.from_etcd && !answer.origin.own;
    }

    bool is_any_converting() const {
        return std::ranges::any_of(answers_,
                                   [](const auto& one) { return is_converting(one.second); });
    }

    bool has_tried_all() const {
        return std::ranges::none_of(answers_, [](const auto& one) {
            return one.second.presence == PeerAnswer::Presence::unknown ||
                   is_converting(one.second);
        });
    }

    // Only a formed cluster proves that a quorum has guarded its files after choosing its state.
    std::optional<Destination> running_cluster() const {
        for (const auto& [peer, answer] : answers_) {
            if (!answer.has_formed() || !answer.origin.chosen) continue;
            // The chosen state may be this member's own, from before the restore.
            if (own_.restored && !answer.origin.chosen->restored)
                throw takeover::restored_beside("the running member at " + peer);
            if (auto objection = takeover::objection_to(*answer.origin.chosen, own_))
                throw Failure(*objection);
            return enter(*answer.cluster, answer.origin.chosen);
        }
        if (!has_tried_all()) return std::nullopt;
        for (const auto& [peer, answer] : answers_) {
            if (!answer.has_formed()) continue;
            if (own_.restored) throw takeover::restored_beside("the running member at " + peer);
            const std::optional<std::uint64_t> revision = first_revision_of(answer.cluster->name);
            if (!revision) continue;
            if (own_.revision > *revision)
                throw Failure(
                    Exit::refused,
                    fmt::format("this member has etcd's revision {}, but the cluster at "
                                "{} has begun with revision {}",
                                own_.revision, peer, *revision),
                    "to give up the writes that only this member has, " + replace_member_advice());
            return enter(*answer.cluster, std::nullopt);
        }
        return std::nullopt;
    }

    Destination enter(const ClusterDescription& cluster,
                      const std::optional<takeover::StateReport>& chosen) const {
        const takeover::ReportedMember* const listed = chosen ? chosen->find(own_.member) : nullptr;
        const std::vector<raftbus::Member> members = cluster.configuration.everybody();
        const auto self = std::ranges::find(members, listed != nullptr ? listed->peer : own_peer_,
                                            &raftbus::Member::peer);
        if (self == members.end()) throw refusal_as_removed(own_);
        if (self->disk != 0)
            throw Failure(
                Exit::refused,
                fmt::format("member {:x} has run in the cluster before, but this data directory "
                            "has only etcd's older data",
                            self->node.value),
                restored_member_advice());
        Identity identity{cluster.name, self->node};
        for (const raftbus::Member& member : members)
            identity.members.push_back({member.node, member.voter, member.peer});
        return {identity, chosen};
    }

    std::string state_of(const takeover::ReportedMember& member) const {
        const auto found = answers_.find(member.peer);
        const PeerAnswer answer = found == answers_.end() ? PeerAnswer() : found->second;
        if (!answer.trouble.empty()) return answer.trouble;
        if (is_converting(answer)) return "it is converting its data";
        return answer.cluster ? "it runs with other data" : "it has no data of that member";
    }

    std::string text_of(const takeover::MissingReports& missing) const {
        std::vector<std::string> members;
        for (const takeover::ReportedMember& member : missing.members)
            members.push_back(fmt::format("{} [{}]", member.text(), state_of(member)));
        return fmt::format("waiting for {} to start raftbus etcd: {}", fmt::join(members, " and "),
                           missing.reason);
    }

    const takeover::StateReport& own_;
    const std::string own_peer_;
    PeerSurvey survey_;
    WaitForPeers wait_;
    std::map<std::string, PeerAnswer> answers_;
};

Destination find_destination(const takeover::StateReport& own, const EtcdMemberSettings& settings,
                             const PeerAccess& access, spdlog::logger& log) {
    if (settings.recover) {
        const takeover::StateChoice choice = takeover::choose_own_state(own);
        if (const auto* refusal = std::get_if<Failure>(&choice)) throw Failure(*refusal);
        return destination_of(own, own);
    }
    try {
        DestinationSearch search(own, settings, access, log);
        Destination destination = search.run();
        if (const std::string part = search.unverified_part_of(destination.chosen); !part.empty())
            log.warn("{}", part);
        return destination;
    } catch (const Failure& failure) {
        // The other members need this member's report to reach their own verdicts.
        if (failure.exit == Exit::refused && own.members.size() > 1)
            std::this_thread::sleep_for(std::chrono::seconds(1) + access.election_timeout);
        throw;
    }
}

}  // namespace

void switch_from_etcd(const takeover::EtcdDirectory& directory, const node::NodeSettings& settings,
                      const EtcdMemberSettings& own_settings, const PeerAccess& access,
                      spdlog::logger& log) {
    takeover::TakeOver take_over(directory, settings, log);
    const ConversionProbes probes(own_settings);
    takeover::MemberOrigin origin{.from_etcd = true};
    OriginResponder responder(access, origin);
    const takeover::StateReport& own = take_over.convert();
    for (const takeover::ReportedMember& member : own.members)
        if (const auto urls = etcd::parse_urls(member.url, etcd::UrlUse::connect))
            access.dialer.expect(*urls);
    origin.own = own;
    responder.publish(origin);
    auto [identity, chosen] = find_destination(own, own_settings, access, log);
    origin.chosen = chosen;
    node::extend_start_timeout("");
    if (chosen && takeover::has_data_of(own, *chosen) && identity.node == own.node_of(own.member)) {
        log.info("this member has the data with which cluster {} begins", identity.cluster);
        return take_over.install(origin);
    }
    log.info("cluster {} begins with newer data, which this member will receive from the leader",
             identity.cluster);
    std::ranges::find(identity.members, identity.node, &raftbus::Member::node)->voter = false;
    take_over.install_empty(identity, origin);
}

}  // namespace raftbus::etcd::member
