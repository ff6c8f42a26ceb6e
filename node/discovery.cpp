// SPDX-License-Identifier: MPL-2.0
#include "node/discovery.hpp"

#include <arpa/nameser.h>
#include <fmt/format.h>
#include <netdb.h>
#include <poll.h>
#include <resolv.h>

#include <array>
#include <map>

#include "base/program/failure.hpp"
#include "base/program/interrupt.hpp"

namespace raftbus::node {
namespace {

using PeerAddresses = std::map<NodeId, Endpoint>;

Result<PeerAddresses> look_up_peers(const std::string& name) {
    constexpr int kPortAt = 4, kTargetAt = 6;  // These are offsets in the data of an SRV record.
    std::vector<unsigned char> answer(NS_MAXMSG);
    const int size = ::res_search(name.c_str(), ns_c_in, ns_t_srv, answer.data(), NS_MAXMSG);
    if (size < 0) return Error{fmt::format("the lookup failed ({})", ::hstrerror(h_errno))};
    ns_msg message;
    if (::ns_initparse(answer.data(), size, &message) != 0) return Error{"the answer is malformed"};
    PeerAddresses peers;
    for (int i = 0; i < ns_msg_count(message, ns_s_an); ++i) {
        ns_rr record;
        std::array<char, NS_MAXDNAME> host{};
        if (::ns_parserr(&message, ns_s_an, i, &record) != 0 || ns_rr_type(record) != ns_t_srv ||
            ns_rr_rdlen(record) <= kTargetAt ||
            ::dn_expand(ns_msg_base(message), ns_msg_end(message), ns_rr_rdata(record) + kTargetAt,
                        host.data(), host.size()) < 0)
            continue;
        const Result<Endpoint> peer = parse_reachable(
            fmt::format("tcp://{}:{}", host.data(), ::ns_get16(ns_rr_rdata(record) + kPortAt)));
        if (!peer) return peer.error();
        const NodeId node = node_of_host(peer->host);
        if (!node) return Error{"the host name " + peer->host + " does not end in a number"};
        if (const Endpoint& listed = peers.emplace(node, *peer).first->second; listed != *peer)
            return Error{fmt::format("both {} and {} would be node {}", listed.text(), peer->text(),
                                     node.value)};
    }
    return peers;
}

// `attempt` selects the node to join through.
Result<NodeSettings> discovered_settings(NodeSettings settings, std::size_t attempt) {
    Result<PeerAddresses> peers = look_up_peers(settings.discovery.name);
    if (!peers) return peers.error();
    const auto missing = [](NodeId node) {
        return Error{fmt::format("no record names node {}, whose host name must end in {}",
                                 node.value, node.value - 1)};
    };
    if (!peers->contains(settings.id)) return missing(settings.id);
    if (settings.id.value <= settings.discovery.initial_nodes) {
        for (NodeId node(1); node.value <= settings.discovery.initial_nodes; ++node.value) {
            if (!peers->contains(node)) return missing(node);
            settings.members.push_back({.node = node, .peer = peers->at(node).text()});
        }
        return settings;
    }
    settings.peer = peers->extract(settings.id).mapped().text();
    if (peers->empty()) return Error{"no record names another node"};
    Endpoint other = std::next(peers->begin(), std::ptrdiff_t(attempt % peers->size()))->second;
    other.port = or_refuse(parse_endpoint(settings.client)).port;
    settings.join = other.text();
    return settings;
}

}  // namespace

NodeId node_of_host(std::string_view host) {
    const std::string_view label = host.substr(0, host.find('.'));
    const auto ordinal = number_from(label.substr(label.find_last_not_of("0123456789") + 1));
    return NodeId(ordinal && *ordinal < UINT32_MAX ? static_cast<std::uint32_t>(*ordinal + 1) : 0);
}

void with_discovered_peers(const NodeSettings& settings, spdlog::logger& log,
                           const std::function<void(const NodeSettings&)>& first_start) {
    constexpr int kRetryMs = 1'000;
    watch_interrupts();  // The first process of a container has no default action for a signal.
    std::string logged;
    for (std::size_t attempt = 0;; ++attempt) {
        std::string obstacle;
        try {
            const Result<NodeSettings> found = discovered_settings(settings, attempt);
            if (found) {
                first_start(*found);
                return throw_if_interrupted("stopped during the first start");
            }
            obstacle = fmt::format("waiting for the SRV records of {}: {}", settings.discovery.name,
                                   found.error().message);
        } catch (const Failure& failure) {
            if (!failure.transient()) throw;
            obstacle = fmt::format("{}; trying again", failure.what());
        }
        if (std::exchange(logged, obstacle) != obstacle) log.warn("{}", obstacle);
        if (interrupt_pending() == 0) ::poll(nullptr, 0, kRetryMs);
        throw_if_interrupted("stopped before the node had found its cluster");
    }
}

}  // namespace raftbus::node
