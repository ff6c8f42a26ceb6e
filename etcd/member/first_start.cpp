// SPDX-License-Identifier: MPL-2.0
#include "etcd/member/first_start.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <map>
#include <set>
#include <thread>

#include "base/fnv.hpp"
#include "base/os/clock.hpp"
#include "base/program/failure.hpp"
#include "base/program/ids.hpp"
#include "bus/peers/inquiry.hpp"
#include "etcd/member/damaged_member.hpp"
#include "messages/peers/converted_cluster.hpp"
#include "messages/peers/member_advice.hpp"
#include "node/config/options.hpp"

namespace raftbus::etcd::member {
namespace {

// A member with several peer URLs appears once for each of them.
UrlsByName parse_initial_cluster(const Setting& setting) {
    const std::string next = "use a list such as a=http://10.0.0.1:2380,b=http://10.0.0.2:2380";
    std::map<std::string, std::string> lists;
    for (const std::string& item : split_list(setting.value)) {
        const std::size_t equals = item.find('=');
        if (equals == std::string::npos) refuse(setting.where, item, "is not NAME=URL", next);
        std::string& list = lists[item.substr(0, equals)];
        list += (list.empty() ? "" : ",") + item.substr(equals + 1);
    }
    UrlsByName members;
    std::set<std::string> used;
    for (const auto& [name, list] : lists) {
        const auto urls = etcd::parse_urls(list, etcd::UrlUse::advertise);
        if (!urls) refuse(setting, urls.error().message, next);
        for (const etcd::Url& url : *urls)
            if (!used.insert(url.address.text()).second)
                refuse(setting, url.text() + " is listed twice", "every member needs its own URLs");
        members[name] = *urls;
    }
    return members;
}

// A single member may advertise any URL, because nothing connects to it.
void check_peer_urls(const UrlsByName& members, const EtcdMemberSettings& settings) {
    for (const auto& [name, urls] : members) {
        for (const etcd::Url& url : urls) {
            if (members.size() > 1 && !url.is_reachable())
                refuse(settings.initial.members, url.text() + " has a wildcard address or port 0",
                       "use an address at which the other members can reach " + name);
            if (members.size() > 1 && url.tls && !settings.peer_tls)
                refuse(settings.initial.members,
                       url.text() + " has TLS, but this member has no peer certificate",
                       "set --peer-cert-file and --peer-key-file, or --peer-auto-tls");
        }
    }
}

UrlsByName initial_members(const EtcdMemberSettings& settings) {
    const etcd::MemberOptions& self = settings.self();
    const Setting& listed = settings.initial.members;
    // Templates spell out etcd's default, which follows the member's name and URLs.
    if (listed.value.empty() || listed.value == "default=http://localhost:2380")
        return {{self.name, self.peer_urls}};
    UrlsByName members = parse_initial_cluster(listed);
    const auto own = members.find(self.name);
    if (own == members.end())
        refuse(listed, "has no member with the name " + self.name, "correct the list, or --name");
    // A member that joins has announced its URLs to the cluster, so only the list counts.
    if (own->second != self.peer_urls && !settings.initial.exists)
        refuse(listed,
               fmt::format("gives {} the URLs {}, but --initial-advertise-peer-urls is {}",
                           self.name, etcd::list_of(own->second), etcd::list_of(self.peer_urls)),
               "use the same URLs in both flags");
    check_peer_urls(members, settings);
    return members;
}

// `own_disk` is the id of a directory that an earlier first start has left, or 0.
Result<Identity> identity_in(const ClusterDescription& cluster, const etcd::Url& own_url,
                             std::uint64_t own_disk) {
    // Until then, empty members could elect one of themselves.
    if (cluster.name.starts_with(kConvertedClusterPrefix) && !cluster.configuration.formed)
        return Error{"it has not finished the switch from etcd"};
    const std::vector<raftbus::Member> members = cluster.configuration.everybody();
    const auto self = std::ranges::find(members, own_url.peer_endpoint(), &raftbus::Member::peer);
    if (self == members.end()) return Error{"it has no member with the peer URL " + own_url.text()};
    const auto listed = etcd::parse_urls(self->labels.peer_urls, etcd::UrlUse::advertise);
    if (listed && !own_url.tls && std::ranges::all_of(*listed, &etcd::Url::tls) && self->disk == 0)
        throw Failure(
            Exit::refused,
            fmt::format(
                "the cluster has this member with the peer URL {}, but the flags give it {}",
                self->labels.peer_urls, own_url.text()),
            "use TLS in --listen-peer-urls and --initial-cluster, or run etcdctl member update");
    // The member has forgotten its votes and acknowledgements, which others may have counted.
    if (self->disk != 0 && self->disk != own_disk)
        throw Failure(Exit::refused,
                      fmt::format("member {:x} with the peer URL {} has run before, but this data "
                                  "directory is empty",
                                  self->node.value, own_url.text()),
                      "put the directory back, or " + damaged_member_advice());
    Identity identity{cluster.name, self->node};
    for (const raftbus::Member& member : members)
        identity.members.push_back({member.node, member.voter, member.peer});
    identity.disk = draw_id();
    return identity;
}

// Numbers the members from 1 in the order of their names, so that all members agree on the ids.
Identity identity_of_founder(const EtcdMemberSettings& settings) {
    constexpr std::size_t kFoundersMax = 64;
    Identity identity;
    for (const auto& [name, urls] : initial_members(settings)) {
        const NodeId node(static_cast<std::uint32_t>(identity.members.size() + 1));
        identity.members.push_back({.node = node, .peer = urls.front().peer_endpoint()});
        if (name == settings.self().name) identity.node = node;
    }
    if (identity.members.size() > kFoundersMax)
        refuse(settings.initial.members, fmt::format("has more than {} members", kFoundersMax));
    identity.cluster = fmt::format(
        "{:016x}", fnv1a(settings.initial.token + node::derived_cluster(identity.members)));
    identity.disk = draw_id();
    return identity;
}

// Returns why the peer may have data; empty if a new cluster may form. A peer that is down gets a
// short time, because the members of a cluster often restart together.
std::string obstacle_to_founding(const PeerAnswer& answer, bool within_grace) {
    if (answer.presence == PeerAnswer::Presence::unreachable && !within_grace) return {};
    if (answer.origin.from_etcd ||
        (answer.cluster && answer.cluster->name.starts_with(kConvertedClusterPrefix)))
        return "it has etcd's data, and waits for a quorum of members with such data";
    return answer.trouble;
}

}  // namespace

UrlsByName initial_members_if_valid(const EtcdMemberSettings& settings) try {
    return parse_initial_cluster(settings.initial.members);
} catch (const Failure&) {
    return {};
}

Identity founding_identity(const EtcdMemberSettings& settings, const PeerAccess& access,
                           std::uint64_t own_disk, spdlog::logger& log) {
    const Identity founder = identity_of_founder(settings);
    if (founder.members.size() == 1) return founder;
    const OriginResponder responder(access, {});
    PeerSurvey survey(access);
    for (const raftbus::Member& member : founder.members)
        if (member.node != founder.node) survey.ask(member.peer);
    for (WaitForPeers wait(log);;) {
        std::vector<std::string> obstacles;
        for (const auto& [peer, answer] : survey.answers()) {
            if (answer.has_formed()) {
                const Result<Identity> identity =
                    identity_in(*answer.cluster, settings.self().peer_urls.front(), own_disk);
                if (identity) return *identity;
                throw Failure(Exit::refused,
                              fmt::format("this data directory is empty, but a cluster runs at {}, "
                                          "and {}",
                                          peer, identity.error().message),
                              "correct --data-dir or --initial-cluster; to join that cluster, " +
                                  add_member_advice());
            }
            const std::string obstacle =
                obstacle_to_founding(answer, wait.waited() < access.election_timeout);
            if (!obstacle.empty()) obstacles.push_back(fmt::format("{} [{}]", peer, obstacle));
        }
        if (obstacles.empty()) return founder;
        wait.pause(
            fmt::format("this data directory is empty; waiting for {}, because a new cluster "
                        "must not form beside a member with data",
                        fmt::join(obstacles, " and ")));
    }
}

Identity joining_identity(const EtcdMemberSettings& settings, PeerDialer& dialer,
                          std::uint64_t own_disk, spdlog::logger& log) {
    constexpr Duration kJoinWithinMin = 10s, kAskAgainAfter = 200ms;
    UrlsByName others = initial_members(settings);
    const std::vector<etcd::Url> own_urls = others.extract(settings.self().name).mapped();
    if (own_urls != settings.self().peer_urls)
        log.warn(
            "--initial-advertise-peer-urls is {}, but the other members will connect to {}, which "
            "--initial-cluster lists for this member",
            etcd::list_of(settings.self().peer_urls), etcd::list_of(own_urls));
    if (others.empty())
        throw Failure(Exit::refused,
                      "--initial-cluster-state is existing, but the data directory is empty and "
                      "--initial-cluster lists no other member",
                      "list the members as etcdctl member add prints them; the state new would "
                      "found a separate, empty cluster");
    const Moment end = steady_now() + std::max(kJoinWithinMin, 2 * settings.link.address_timeout);
    for (;; std::this_thread::sleep_for(kAskAgainAfter)) {
        std::vector<std::string> obstacles;
        for (const auto& [name, urls] : others) {
            const auto cluster =
                inquire_at(urls.front().address, dialer, settings.link.address_timeout,
                           "no member of raftbus etcd answers");
            const Result<Identity> identity =
                cluster ? identity_in(*cluster, own_urls.front(), own_disk) : cluster.error();
            if (identity) {
                log.info("joining cluster \"{}\" as node {}", identity->cluster,
                         identity->node.value);
                return *identity;
            }
            obstacles.push_back(urls.front().text() + ": " + identity.error().message);
        }
        if (steady_now() >= end)
            throw Failure(Exit::refused,
                          fmt::format("cannot join the cluster: {}", fmt::join(obstacles, "; ")),
                          "all members must run raftbus etcd. For a new member, run etcdctl member "
                          "add first. If this member has run before, put its data directory back");
    }
}

}  // namespace raftbus::etcd::member
