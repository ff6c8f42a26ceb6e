// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/status.hpp"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/check.hpp"
#include "messages/text.hpp"

namespace raftbus {
namespace {
// Sets of reports asked for.
constexpr std::size_t kAskedMax = 16;
// Requests that one set of reports answers, in one turn.
constexpr std::size_t kAnsweredAtOnce = 1'024;

std::vector<RequestKey> take_some(std::vector<RequestKey>& waiting) {
    if (waiting.size() <= kAnsweredAtOnce) return std::exchange(waiting, {});
    const auto end = waiting.begin() + kAnsweredAtOnce;
    std::vector<RequestKey> some(waiting.begin(), end);
    waiting.erase(waiting.begin(), end);
    return some;
}

// Two digests would let a client test its guesses about the write between them.
client::StatusReply without_digests(client::StatusReply status) {
    status.digest = 0;
    if (status.diverged) status.diverged->digest = status.diverged->expected = 0;
    if (!status.damaged.empty()) status.damaged = "the state is damaged: see this node's log";
    return status;
}

// Returns 0 if no active credential expires after `now`.
WallTime next_expiry(const auth::Keyring& keyring, WallTime now) {
    WallTime next;
    for (const auth::Holder& holder : keyring.holders())
        if (holder.standing == auth::Standing::active && holder.expires > now &&
            (!next || holder.expires < next))
            next = holder.expires;
    return next;
}

// A node knows its own alarms best, and those of the other members only while it has a leader.
std::vector<NodeAlarm> alarms_known_to(NodeId self, NodeId leader, const ReplicatorReport& log,
                                       const StateReport& state) {
    std::vector<NodeAlarm> alarms = state.alarms;
    if (log.storage_full) alarms.push_back({self, AlarmCause::disk});
    if (state.diverged || state.damaged) alarms.push_back({self, AlarmCause::state});
    if (!leader) return alarms;
    for (const NodeAlarm& alarm : log.alarms)
        if (alarm.node != self && std::ranges::contains(log.members, alarm.node, &Member::node))
            alarms.push_back(alarm);
    return alarms;
}
}  // namespace

GatewayStatus::GatewayStatus(Context& context, const GatewayOptions& options, InFlight& in_flight,
                             Replies& replies, const VersionGate& versions)
    : context_(context),
      options_(options),
      in_flight_(in_flight),
      replies_(replies),
      versions_(versions),
      started_(context.now()) {}

void GatewayStatus::add(RequestKey key) {
    waiting_.push_back(key);
    in_flight_.prune(waiting_, prune_at_, std::identity());
}

void GatewayStatus::send_waiting() {
    if ((waiting_.empty() && !for_bus_) || asked_.size() >= kAskedMax) return;
    const std::uint64_t ask = ++last_ask_;
    asked_[ask].keys = take_some(waiting_);
    asked_[ask].for_bus = std::exchange(for_bus_, {});
    for (const ActorName actor :
         {ActorName::election, ActorName::replicator, ActorName::state_machine})
        context_.send({context_.self().node, actor}, AskReport{ask});
}

void GatewayStatus::on_founders(const FoundersAwaited& awaited) {
    founding_ = awaited.nodes.empty() ? "" : founding_text(awaited.nodes);
}

void GatewayStatus::on_report(const ElectionReport& report) {
    take(report, &Asked::election);
}
void GatewayStatus::on_report(const ReplicatorReport& report) {
    take(report, &Asked::replicator);
}
void GatewayStatus::on_report(const StateReport& report) {
    take(report, &Asked::state);
}

template <class Report>
void GatewayStatus::take(const Report& report, std::optional<Report> Asked::* place) {
    CHECK(report.ask <= last_ask_, "only what was asked is answered");
    const auto found = asked_.find(report.ask);
    if (found == asked_.end()) return;  // GatewayElections asked for it
    Asked& asked = found->second;
    asked.*place = report;
    if (!asked.election || !asked.replicator || !asked.state) return;
    answer(asked);
    asked_.erase(found);
}

void GatewayStatus::answer(const Asked& asked) {
    introduce_to_the_unknown(asked.replicator->members);
    const std::vector<client::MemberInfo> members = described(asked.replicator->members);
    const std::string id = id_text(asked.replicator->cluster);
    const client::StatusReply status{
        .node = context_.self().node,
        .cluster = asked.replicator->cluster ? std::string_view(id) : options_.cluster,
        .role = role(asked),
        .term = asked.election->term,
        .leader = asked.election->leader,
        .first = asked.replicator->first,
        .last = asked.replicator->last,
        .commit = asked.replicator->commit,
        .applied = asked.state->applied,
        .digest = asked.state->digest,
        .members = members,
        .version = options_.version,
        .uptime_ms = static_cast<std::uint64_t>((context_.now() - started_) / 1ms),
        .client = options_.client,
        .trace = options_.trace,
        .storage_answers = asked.replicator->storage_answers,
        .storage_full = asked.replicator->storage_full,
        .promise_ms = static_cast<std::uint64_t>(asked.replicator->promised / 1ms),
        .keys = asked.state->keys,
        .member = asked.replicator->member,
        .kept_out = asked.replicator->kept_out,
        .diverged = asked.state->diverged,
        .damaged = asked.state->damaged ? std::string_view(asked.state->damaged->what)
                                        : std::string_view(),
        .in_flight = in_flight_.size(),
        .in_flight_bytes = in_flight_.bytes(),
        .unread_bytes = replies_.unread().bytes(),
        .clients = connected_.connected,
        .clients_refused = connected_.refused,
        .cluster_version = asked.replicator->version,
        .oldest = options_.versions.oldest,
        .newest = options_.versions.newest,
        .longest_turn_us = turn_.took_us,
        .longest_turn = turn_.what,
        .most_work = asked.state->most_work,
        .values = asked.state->values,
        .unreachable = unreachable_.peers,
        .cluster_name = options_.cluster,
        .incarnation = asked.replicator->incarnation,
        .security = options_.security,
        .unauthorized = access_->refused(),
        .behind = std::max({asked.replicator->leader_commit, asked.replicator->commit,
                            asked.state->applied})
                      .distance_from(asked.state->applied),
        .counts = asked.state->counts,
        .settings = settings_,
        .page = options_.page,
        .options = options_.common_options,
        .epoch = asked.replicator->epoch,
        .highest_removed = asked.replicator->highest_removed,
        .machine_supports = options_.machine_version,
        .alarms = alarms_known_to(context_.self().node, asked.election->leader, *asked.replicator,
                                  *asked.state),
        .backend_quota = asked.state->backend_quota,
        .overload = to_string(overload_()),
        .stalled = asked.state->stalled,
        .founding = founding_,
        .predecessors = asked.replicator->predecessors,
    };
    if (asked.for_bus) tell_bus(asked, status);
    for (const RequestKey key : asked.keys) {
        const InFlightRequest* request = in_flight_.find(key);
        if (request == nullptr) continue;
        if (request->op == client::kOp<client::Status>)
            replies_.give(key, shown_to(request->caller, status));
        else
            replies_.give(key, client::MembersReply{members});
    }
}

client::StatusReply GatewayStatus::shown_to(auth::Caller caller, client::StatusReply status) const {
    if (caller) status.user = access_->holder(caller).name;
    status.login_required = access_->keys.login_required();
    const bool sees_all = caller ? access_->keys.keyring().needs(caller).inspect().met()
                                 : !caller.is_guest() || access_->honours(caller);
    if (sees_all) return status;
    status.keys = 0;
    status.values = {};
    status.backend_quota.reset();
    status.counts.leases = status.counts.history_bytes = status.counts.machine.commands = 0;
    return without_digests(std::move(status));
}

void GatewayStatus::tell_bus(const Asked& asked, const client::StatusReply& status) {
    std::string packed;
    const GatewayKeys& keys = access_->keys;
    client::append_reply(packed, {}, keys.has_file() ? without_digests(status) : status);
    context_.tell(
        ActorName::bus,
        GatewayReport{.ask = asked.for_bus->ask,
                      .status = SharedBytes::own(std::move(packed)),
                      .requests = replies_.tally().all(),
                      .followers = asked.replicator->followers,
                      .watches = asked.for_bus->watches,
                      .leader_changes = asked.election->leader_changes,
                      .end = asked.replicator->end,
                      .counts = asked.state->counts,
                      .busiest = in_flight_.busiest(),
                      .credential_expiry = keys.has_file()
                                               ? next_expiry(keys.keyring(), context_.wall_time())
                                               : WallTime(),
                      .shows_keys = !keys.has_file() || keys.recent(),
                      .watchers = asked.for_bus->watchers,
                      .waiters = asked.for_bus->waiters});
}

std::vector<client::MemberInfo> GatewayStatus::described(const std::vector<Member>& members) const {
    std::vector<client::MemberInfo> described;
    for (const Member& member : members) {
        client::MemberInfo& info = described.emplace_back(client::MemberInfo{.member = member});
        if (const auto speaks = versions_.of(member.node))
            info.oldest = speaks->oldest, info.newest = speaks->newest;
        if (member.node == context_.self().node) {
            info.member.client = options_.client;
            info.trace = options_.trace;
            info.etcd = options_.etcd;
        } else if (const auto peer = introductions_.find(member.node);
                   peer != introductions_.end()) {
            if (!peer->second.client.empty()) info.member.client = peer->second.client;
            info.trace = peer->second.trace;
            info.etcd = peer->second.etcd;
        }
    }
    return described;
}

std::string_view GatewayStatus::role(const Asked& asked) const {
    for (const Member& member : asked.replicator->members)
        if (member.node == context_.self().node && !member.voter) return "learner";
    switch (asked.election->role) {
        case RoleName::follower:
            return "follower";
        case RoleName::pre_candidate:
        case RoleName::candidate:
            return "candidate";
        case RoleName::leader:
            return "leader";
    }
    CHECK(false, "a role without a name");
    return {};
}

void GatewayStatus::on_introduction(const Introduction& introduction, NodeId peer) {
    introductions_[peer] = introduction;
    if (!introduced_lately(peer)) introduce(peer);
}

void GatewayStatus::on_peer_up(NodeId peer) {
    introduce(peer);
}

void GatewayStatus::on_leader_changed(const LeaderChanged& changed) {
    if (changed.leader) return;
    // This node may have been removed without hearing of it. Peers that know refuse its messages.
    for (const auto& [peer, last] : introduced_) introduce(peer);
}

// A peer answers with its own introduction, unless it has sent one lately.
void GatewayStatus::introduce(NodeId peer) {
    introduced_[peer] = context_.now();
    context_.send({peer, ActorName::gateway},
                  Introduction{options_.client, options_.trace, options_.etcd});
}

bool GatewayStatus::introduced_lately(NodeId peer) const {
    constexpr Duration kLately = 1s;
    const auto last = introduced_.find(peer);
    return last != introduced_.end() && context_.now() - last->second < kLately;
}

// An introduction may have been lost: a peer that does not know this node yet drops its messages.
void GatewayStatus::introduce_to_the_unknown(const std::vector<Member>& members) {
    for (const Member& member : members)
        if (member.node != context_.self().node && !introductions_.contains(member.node) &&
            !introduced_lately(member.node))
            introduce(member.node);
}

}  // namespace raftbus
