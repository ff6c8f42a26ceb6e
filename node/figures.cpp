// SPDX-License-Identifier: MPL-2.0
#include "node/figures.hpp"

#include <absl/strings/escaping.h>

#include <algorithm>
#include <ctime>

#include "base/os/clock.hpp"
#include "base/os/control_group.hpp"
#include "messages/type_tables.hpp"
#include "node/host/usage.hpp"
#include "node/http/paths.hpp"

namespace raftbus::node {
namespace {

template <class OfActor>
const OfActor& entry_of_actor(const std::vector<OfActor>& all, ActorName actor) {
    static const OfActor none;
    const auto place = static_cast<std::size_t>(actor);
    return place < all.size() ? all[place] : none;
}

template <class OfPeer>
const OfPeer& entry_of_peer(const std::vector<OfPeer>& all, std::uint64_t peer) {
    static const OfPeer none;
    const auto found = std::ranges::find(all, NodeId(NodeId::rep(peer)), &OfPeer::node);
    return found == all.end() ? none : *found;
}

void measure_actors(Figures& figures, const NodeMeters& meters) {
    for (std::size_t place = 0; place < kActorCount; ++place) {
        const ActorMeters& actor = meters.of(ActorName(place));
        ActorCounters counters{
            .handled = {}, .turns = actor.turns.read(), .waits = actor.waits.read()};
        for (const CountMeter& handled : actor.handled) counters.handled.push_back(handled.value());
        figures.counters.actors.push_back(std::move(counters));
        figures.actors.push_back({actor.queued.load(), actor.turn_age(steady_now())});
    }
}

void measure_peers(Figures& figures, const Vitals& vitals) {
    const std::vector<FollowerReport>& followers = vitals.gateway.followers;
    for (const auto& [peer, traffic] : vitals.peers) {
        figures.counters.peers.push_back({.node = peer,
                                          .sent = traffic.messages,
                                          .heard = traffic.heard,
                                          .round_trips = traffic.round_trips,
                                          .bytes = traffic.arrived.bytes,
                                          .packets = traffic.arrived.packets,
                                          .packets_after_gaps = traffic.arrived.after_gaps});
        const FollowerReport& follower = entry_of_peer(followers, peer.value);
        figures.peers.push_back({peer, traffic.unanswered, follower.match, follower.credit_bytes});
    }
}

void copy_report(Figures& figures, const GatewayReport& report) {
    figures.counters.requests = report.requests;
    figures.durable = report.end.durable;
    figures.flushed = report.counts.flushed;
    figures.sessions = report.counts.sessions;
    figures.watches = report.watches;
    figures.keys_expiring = report.counts.expiring;
    figures.snapshot_bytes = report.counts.snapshot_bytes;
    figures.snapshot_received_bytes = report.counts.snapshot_received;
    figures.machine_last_save = report.counts.machine.last_save;
    figures.machine_replay = report.counts.machine.replay_time;
}

}  // namespace

const ActorCounters& Counters::of(ActorName actor) const {
    return entry_of_actor(actors, actor);
}

const PeerCounters& Counters::of_peer(std::uint64_t peer) const {
    return entry_of_peer(peers, peer);
}

const ActorState& Figures::of(ActorName actor) const {
    return entry_of_actor(actors, actor);
}

const PeerState& Figures::of_peer(std::uint64_t peer) const {
    return entry_of_peer(peers, peer);
}

Figures figures_of(const Observed& observed, const Vitals* vitals) {
    const DiskUsage disk = disk_usage(observed.data).value_or(DiskUsage());
    Figures figures{.counters = {.time = steady_now().time_since_epoch(),
                                 .syncs = observed.syncs.read(),
                                 .cpu_time = Duration(std::clock()),
                                 .throttled = throttled_time(),
                                 .replies_dropped = observed.node.counts().client_unsent.value()},
                    .live = vitals != nullptr,
                    .errors = observed.logger.errors(),
                    .state_bytes = disk.state_bytes,
                    .disk_free_bytes = disk.free_bytes,
                    .disk_size_bytes = disk.size_bytes,
                    .resident_bytes = resident_bytes(),
                    .memory_budget_bytes = observed.settings.memory};
    measure_actors(figures, observed.node.meters());
    if (vitals == nullptr) return figures;
    figures.counters.lateness = vitals->lateness;
    measure_peers(figures, *vitals);
    copy_report(figures, vitals->gateway);
    return figures;
}

std::string encode_figures(const Figures& figures) {
    return absl::Base64Escape(pack_described(figures));
}

Figures decode_figures(std::string_view text) {
    std::string bytes;
    Figures figures;
    if (!absl::Base64Unescape(std::string(text), &bytes) || unpack_described(bytes, figures))
        return {};
    return figures;
}

}  // namespace raftbus::node
