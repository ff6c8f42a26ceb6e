// SPDX-License-Identifier: MPL-2.0
#include "bus/peers/links.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/os/clock.hpp"
#include "bus/peers/endpoint.hpp"
#include "bus/workers/worker.hpp"
#include "messages/peers/preamble.hpp"

namespace raftbus {
namespace {

constexpr Duration kAskAgain = std::chrono::seconds(1);  // to resolve a name, without a connection
constexpr Duration kTryEach = std::chrono::seconds(2);   // each place that turns this node away
constexpr Duration kHurry = std::chrono::milliseconds(100);  // the first ones, if they refuse
constexpr int kTimeoutsForNext = 5;  // A peer's new address is tried for this many timeouts.

}  // namespace

PeerLinks::PeerLinks(NodeShared& shared, const KnownKeys& keys, Complaints& complaints,
                     Resolver& resolver, LinkEvents& events)
    : shared_(shared),
      keys_(keys),
      complaints_(complaints),
      resolver_(resolver),
      events_(events),
      dialer_(shared.config.dialer) {
    const Moment now = steady_now();
    for (const Member& member : shared.config.members)
        if (member.node == shared.config.id) endpoint_ = member.peer;
    for (const Member& member : shared.config.members)
        if (member.node != shared.config.id) want(member, now);
    for (auto& [peer, wanted] : wanted_) make(wanted, now);
}

std::string PeerLinks::preamble_for(NodeId peer) const {
    return encode_preamble({.version = shared_.config.versions.newest,
                            .cluster = cluster_hash(shared_.config.cluster),
                            .from = shared_.config.id,
                            .life = shared_.life,
                            .to = peer,
                            .endpoint = endpoint_,
                            .configured = configured_,
                            .oldest = shared_.config.versions.oldest,
                            .formed = formed_,
                            .disk = shared_.config.disk});
}

// ---- which peers to connect to

void PeerLinks::want(const Member& member, Moment now) {
    // Leaders check endpoints. Those of an older release accepted some that no node can use.
    const auto endpoint = parse_reachable(member.peer);
    if (!endpoint) return complain(member, endpoint.error().message, now);
    Wanted& wanted = wanted_[member.node];
    wanted.member = member;
    wanted.places.configure(*endpoint);
    for (const Member& listed : shared_.config.listed)
        if (const auto there = parse_reachable(listed.peer); there && listed.node == member.node)
            wanted.places.add(*there);
    follow_urls(wanted, member);
    ask(wanted, now);
}

// A connection that works stays open even if its URL has changed.
void PeerLinks::follow_urls(Wanted& wanted, const Member& member) {
    wanted.member = member;
    wanted.transport = 0;
    if (dialer_ == nullptr) return;
    for (const Endpoint& endpoint : dialer_->endpoints_of(member)) wanted.places.add(endpoint);
}

void PeerLinks::follow(const std::vector<Member>& members, LogIndex configured,
                       std::uint64_t formed, const std::string& self, Moment now, Poller& watched) {
    configured_ = configured;
    formed_ = formed;
    awaits_urls_ = false;
    // If this node has moved, it knows its endpoint better than the configuration does.
    if (!self.empty() && !shared_.config.moved) endpoint_ = self;
    for (auto it = wanted_.begin(); it != wanted_.end();) {
        Wanted& wanted = it->second;
        const auto member = std::ranges::find(members, it->first, &Member::node);
        if (member != members.end()) {
            if (member->peer != wanted.member.peer) move(wanted, *member, now, watched);
            if (member->labels.peer_urls != wanted.member.labels.peer_urls)
                follow_urls(wanted, *member);
            for (const auto& link : {wanted.link.get(), wanted.next.get()})
                if (link) link->set_preamble(preamble_for(it->first));
            ++it;
            continue;
        }
        drop(wanted.next, watched);
        if (wanted.link) {
            watched.remove(*wanted.link);
            wanted.link->end();
        }
        it = wanted_.erase(it);
    }
    for (const Member& member : members)
        if (member.node != shared_.config.id && !wanted_.contains(member.node)) want(member, now);
    for (auto& [peer, wanted] : wanted_)
        if (make(wanted, now)) watched.add(*wanted.link, static_cast<int>(Rank::control));
}

// The configuration has another address for the peer now.
void PeerLinks::move(Wanted& wanted, const Member& member, Moment now, Poller& watched) {
    wanted.member = member;
    const auto endpoint = parse_reachable(member.peer);
    if (!endpoint) return complain(member, endpoint.error().message, now);
    drop(wanted.next, watched);
    wanted.places.configure(*endpoint);
    follow_urls(wanted, member);
    wanted.next_since = now;
    wanted.asked.reset();
    ask(wanted, now);
    if (wanted.link && !wanted.link->up() && !wanted.places.current().empty())
        rebuild(wanted, now, watched);
}

bool PeerLinks::peer_is_at(NodeId peer, const std::string& endpoint) {
    const auto found = wanted_.find(peer);
    const auto there = parse_reachable(endpoint);
    if (found == wanted_.end() || !there) return false;
    Wanted& wanted = found->second;
    const bool news = wanted.places.add(*there);
    if (news) wanted.asked.reset();
    if (wanted.link && wanted.link->up()) return news;
    wanted.places.prefer(*there);
    return true;
}

void PeerLinks::mistaken(NodeId peer, Moment now) {
    if (const auto found = wanted_.find(peer); found != wanted_.end() && found->second.link)
        found->second.places.mistaken(found->second.link->address(), now);
}

// ---- names

bool PeerLinks::names_only_sockets(const Member& member, const std::string& host) const {
    if (dialer_ == nullptr) return false;
    std::vector<Endpoint> endpoints = dialer_->endpoints_of(member);
    std::erase_if(endpoints, [&](const Endpoint& endpoint) { return endpoint.host != host; });
    return !endpoints.empty() && std::ranges::all_of(endpoints, [&](const Endpoint& endpoint) {
        return std::ranges::all_of(dialer_->transports_to(member, host, endpoint.port),
                                   &PeerTransport::unix_socket);
    });
}

void PeerLinks::ask(Wanted& wanted, Moment now) {
    if (wanted.asked && now - *wanted.asked < kAskAgain) return;
    wanted.asked = now;
    for (const std::string& host : wanted.places.names()) {
        if (names_only_sockets(wanted.member, host))
            wanted.places.resolved(host, {host});
        else
            resolver_.ask(host);
    }
}

void PeerLinks::take_names(Moment now) {
    for (const auto& [host, resolved] : resolver_.take())
        for (auto& [peer, wanted] : wanted_) {
            const std::vector<std::string> names = wanted.places.names();
            if (!std::ranges::contains(names, host)) continue;
            if (resolved.addresses.empty())  // the last known addresses are kept
                complain(wanted.member, fmt::format("cannot resolve {}: {}", host, resolved.fault),
                         now);
            else
                wanted.places.resolved(host, resolved.addresses);
        }
}

// ---- links

std::vector<PeerTransport> PeerLinks::transports_to_current(const Wanted& wanted) const {
    if (dialer_ == nullptr) return {PeerTransport{}};
    const std::string address = wanted.places.current();
    return dialer_->transports_to(wanted.member, wanted.places.host_of(address),
                                  port_of(address).value_or(0));
}

PeerTransport PeerLinks::current_transport(const Wanted& wanted) const {
    const std::vector<PeerTransport> transports = transports_to_current(wanted);
    return transports[wanted.transport % transports.size()];
}

bool PeerLinks::uses_current(const Wanted& wanted) const {
    return wanted.link->address() == wanted.places.current() &&
           wanted.link->transport() == current_transport(wanted);
}

// Selects the next transport to the current place, or else the next place.
void PeerLinks::pass_on(Wanted& wanted, Moment now) const {
    if (++wanted.transport < transports_to_current(wanted).size()) return;
    wanted.transport = 0;
    wanted.places.pass_on(now);
}

// Returns nullopt if the link needs a tunnel, and none can be opened.
std::optional<PeerLink::Target> PeerLinks::target_of(const Wanted& wanted, Moment now) {
    const std::string address = wanted.places.current();
    const Result<Endpoint> endpoint = parse_endpoint(address);
    if (dialer_ == nullptr) return PeerLink::Target{address, nullptr};
    if (!endpoint) return std::nullopt;
    const PeerRoute route{wanted.places.host_of(address), *endpoint, current_transport(wanted)};
    auto tunnel = dialer_->open(wanted.member.node, route);
    if (tunnel) return PeerLink::Target{address, std::move(*tunnel), route.transport};
    complain(wanted.member, tunnel.error().message, now);
    return std::nullopt;
}

std::unique_ptr<PeerLink> PeerLinks::made(const Wanted& wanted, Moment now) {
    const Member& member = wanted.member;
    const std::vector<auth::ClientKey> ways = keys_.ways_to(member.node);
    if (ways.empty()) return nullptr;
    const auth::ClientKey& key = wanted.link ? wanted.link->key() : ways.front();
    std::optional<PeerLink::Target> target = target_of(wanted, now);
    if (!target) return nullptr;
    try {
        return std::make_unique<PeerLink>(shared_.zmq, shared_.relay, member, std::move(*target),
                                          key, shared_.config.link, preamble_for(member.node),
                                          events_);
    } catch (const zmq::error_t& error) {
        complain(member, error.what(), now);
        return nullptr;
    }
}

bool PeerLinks::make(Wanted& wanted, Moment now) {
    if (awaits_urls_ || wanted.link || wanted.places.current().empty()) return false;
    wanted.tried_since = now;
    wanted.link = made(wanted, now);
    return wanted.link != nullptr;
}

void PeerLinks::rebuild(Wanted& wanted, Moment now, Poller& watched) {
    std::optional<PeerLink::Target> target = target_of(wanted, now);
    if (!target && wanted.link->transport() != current_transport(wanted))
        drop(wanted.link, watched);
    if (!target) return;  // The next check tries again.
    watched.unwatch(*wanted.link);
    wanted.tried_since = now;
    wanted.link->set_target(std::move(*target));
    try {
        wanted.link->rebuild(now);
        watched.watch(*wanted.link);
    } catch (const zmq::error_t& error) {
        complain(wanted.member, error.what(), now);
        watched.forget(*wanted.link);
        wanted.link.reset();
    }
}

void PeerLinks::drop(std::unique_ptr<PeerLink>& link, Poller& watched) {
    if (!link) return;
    watched.remove(*link);
    link.reset();
}

void PeerLinks::check(Moment now, Poller& watched) {
    take_names(now);
    hear_answers();
    for (auto& [peer, wanted] : wanted_) {
        if (wanted.link) check_key(wanted, now, watched);
        if (!wanted.link) {
            ask(wanted, now);
            if (make(wanted, now)) watched.add(*wanted.link, static_cast<int>(Rank::control));
            continue;
        }
        const bool dead = wanted.link->check(now);
        const bool mistaken = wanted.places.is_mistaken(wanted.link->address(), now);
        if (!dead && !mistaken && wanted.link->up()) {
            wanted.passed_on = 0;
            check_next(wanted, now, watched);
            continue;
        }
        if (wanted.next && wanted.next->up()) {
            take_over(wanted, watched);
            events_.on_peer_up(peer);  // again, since the loss of the other link was reported
            continue;
        }
        drop(wanted.next, watched);
        ask(wanted, now);
        if (dead || mistaken || now - wanted.tried_since >= patience(wanted)) {
            if (uses_current(wanted)) pass_on(wanted, now);
            ++wanted.passed_on;
        }
        if (dead || !uses_current(wanted)) rebuild(wanted, now, watched);
    }
}

void PeerLinks::hear_answers() {
    for (const auto& [peer, wanted] : wanted_)
        if (wanted.link) wanted.link->hear_answers();
}

// A link ends with its key. During a rotation or an upgrade there are several ways to try in turn.
void PeerLinks::check_key(Wanted& wanted, Moment now, Poller& watched) {
    const std::vector<auth::ClientKey> ways = keys_.ways_to(wanted.member.node);
    const auto way = std::ranges::find(ways, wanted.link->key());
    if (way == ways.end()) {
        drop(wanted.next, watched);
        watched.remove(*wanted.link);
        std::exchange(wanted.link, nullptr)->end();
    } else if (wanted.link->rejected() && ways.size() > 1) {
        const Moment tried_since = wanted.tried_since;
        wanted.link->set_key(way + 1 == ways.end() ? ways.front() : way[1]);
        rebuild(wanted, now, watched);
        wanted.tried_since = tried_since;  // the place is still the same
    }
}

// A place that refuses is soon given up for another, but ever more slowly.
Duration PeerLinks::patience(const Wanted& wanted) const {
    if (!wanted.link->in_vain() && !wanted.link->rejected())
        return shared_.config.link.address_timeout;
    if (!wanted.link->in_vain() || !wanted.places.several()) return kTryEach;
    return std::min(kTryEach, kHurry * (1 + wanted.passed_on));
}

void PeerLinks::take_over(Wanted& wanted, Poller& watched) {
    watched.remove(*wanted.link);
    wanted.link = std::move(wanted.next);
}

// The peer is connected. If the configuration has another address for it now, a second link tries
// that one, and takes over once it works.
void PeerLinks::check_next(Wanted& wanted, Moment now, Poller& watched) {
    if (wanted.next && wanted.next->up()) return take_over(wanted, watched);
    const std::string there = wanted.places.current();
    if (now - wanted.next_since >= kTimeoutsForNext * shared_.config.link.address_timeout)
        return drop(wanted.next, watched);
    if (wanted.next || there.empty() || there == wanted.link->address() ||
        !wanted.places.is_configured(there))
        return;
    wanted.next = made(wanted, now);
    if (wanted.next) watched.add(*wanted.next, static_cast<int>(Rank::control));
}

void PeerLinks::complain(const Member& member, std::string_view why, Moment now) {
    complaints_.say(
        LogLevel::error, fmt::format("no link to {}", member.node.value),
        fmt::format("no connection to peer {} at {}: {}; this node continues without it",
                    member.node.value, member.peer, why),
        now);
}

void PeerLinks::send(NodeId peer, const EncodedMessage& message) {
    frames_.emplace_back();
    append_frames(frames_, message);
    send(peer, frames_);
}

void PeerLinks::send(NodeId peer, Frames& message) {
    const auto found = wanted_.find(peer);
    if (shared_.failed.load(std::memory_order_acquire)) return message.clear();
    // It is no longer a member, or has no link at the moment.
    if (found == wanted_.end() || !found->second.link) {
        shared_.counters.peer_unsent.add();
        if (found != wanted_.end()) ++found->second.traffic.dropped;
        return message.clear();
    }
    const std::uint64_t frames = message.size();
    std::uint64_t bytes = 0;
    for (const zmq::message_t& frame : message) bytes += frame.size();
    const bool sent = found->second.link->send(message) == SendResult::sent;
    (sent ? shared_.counters.peer_sent : shared_.counters.peer_unsent).add();
    PeerTraffic& traffic = found->second.traffic;
    ++(sent ? traffic.messages : traffic.dropped);
    if (!sent) return;
    traffic.frames += frames;
    traffic.bytes += bytes;
}

void PeerLinks::on_relay_note(RelayNote note, std::uint64_t number, Frames& frames) {
    for (auto& [peer, wanted] : wanted_)
        for (PeerLink* const link : {wanted.link.get(), wanted.next.get()}) {
            if (link == nullptr || link->relayed() != number) continue;
            if (note != RelayNote::dropped) return link->on_relay_note(note, frames);
            shared_.counters.peer_unsent.add();
            ++wanted.traffic.dropped;
        }
}

std::map<NodeId, PeerTraffic> PeerLinks::traffic() const {
    std::map<NodeId, PeerTraffic> all;
    for (const auto& [peer, wanted] : wanted_) all[peer] = wanted.traffic;
    return all;
}

std::vector<UnreachablePeer> PeerLinks::unreachable() const {
    std::vector<UnreachablePeer> peers;
    for (const auto& [peer, wanted] : wanted_) {
        if (keys_.ways_to(peer).empty())
            peers.push_back(
                {peer,
                 "it has no credential: start it with an invitation from raftbus members invite"});
        else if (!wanted.link)
            peers.push_back({peer, wanted.places.current().empty()
                                       ? "its host name cannot be resolved"
                                       : "this node has no socket for it"});
        else if (!wanted.link->trouble().empty())
            peers.push_back({peer, wanted.link->trouble()});
    }
    return peers;
}

void PeerLinks::close() {
    for (const auto& [peer, wanted] : wanted_)
        for (const auto& link : {wanted.link.get(), wanted.next.get()})
            if (link) link->close();
}

std::vector<EventSource*> PeerLinks::sources() {
    std::vector<EventSource*> sources;
    for (const auto& [peer, wanted] : wanted_)
        if (wanted.link) sources.push_back(wanted.link.get());
    return sources;
}

}  // namespace raftbus
