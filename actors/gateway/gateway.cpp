// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/gateway.hpp"

#include <algorithm>

#include "actors/dispatch.hpp"
#include "actors/gateway/settings.hpp"
#include "actors/gateway/write_failures.hpp"
#include "messages/check.hpp"
#include "messages/protocol/op_kinds.hpp"

namespace raftbus {

template class ActorOf<Gateway, GatewayInbox>;

namespace {

using client::ErrorCode;
using client::Failure;
using client::Op;

enum GatewayTimer : TimerId {
    kDeadline,
    kRetryWrites,
    kRetryReads,
    kStop,
    kRetryMembers,
    kRetryStreams,
    kProgress,
    kEarly,
    kMoreAnswers,
    kMoreNews,
    kLeaderless,
    kPieces,
    kConfirm,
    kRenewals,
    kCatchUp
};

// Requests that are answered at their deadlines in one turn, which then takes some milliseconds.
constexpr std::size_t kExpireAtOnce = 4'096;
// How long requests in flight may continue when the node is told to stop.
constexpr Duration kStopWithin = 500ms;

Failure not_served(const StateJudged& judged) {
    if (judged.damaged) return state_damaged();
    return {
        .code = ErrorCode::busy,
        .message =
            "this node's state has diverged, so the node serves no data: send the request to "
            "another node (the server log has details; raftbus repair --force rebuilds the state)",
        .reason = Incident::Reason::state_wrong};
}

}  // namespace

Gateway::Gateway(Context& context, const GatewayOptions& options)
    : context_(context),
      own_options_(options),
      options_(options),
      versions_(context.self().node, options.versions),
      catch_up_(context, kCatchUp, options.catches_up),
      in_flight_({options.requests_max, options.requests_per_client_max, options.bytes_max}),
      replies_(context, in_flight_,
               {options.unread_bytes_max, options.unread_bytes_per_client_max}),
      writes_(context, options_, in_flight_, replies_, {kRetryWrites, kMoreAnswers, kPieces}),
      reads_(context, in_flight_, replies_, kRetryReads),
      renewals_(context,
                {in_flight_, replies_, writes_, reads_, std::bind_front(&Gateway::author, this)},
                kRenewals),
      status_(context, options_, in_flight_, replies_, versions_),
      log_(context, options_, in_flight_, replies_),
      elections_(context, in_flight_, replies_),
      snapshots_(context, in_flight_, replies_),
      backups_(context, replies_),
      audits_(context, replies_),
      members_(context, options_, in_flight_, replies_, kRetryMembers),
      watches_(context, options_, in_flight_, replies_,
               {kRetryStreams, kProgress, kMoreNews, kLeaderless}),
      confirm_(context, kConfirm),
      early_timer_(context, kEarly),
      deadline_(context, kDeadline),
      stop_(context, kStop) {
    const auto fault = fault_in(options);
    CHECK(!fault, fault->reason);
    CHECK(options.life <= UINT16_MAX, "numbers of requests have 16 bits for it");
    set_limits();
    watches_.ask_newest_by([this](RequestKey key) { reads_.add_newest(key); });
    reads_.on_newest([this](RequestKey key, LogIndex newest) { watches_.on_newest(key, newest); });
    const auto decided = std::bind_front(&GatewayRenewals::on_outcome, &renewals_);
    writes_.on_renewed(decided);
    replies_.on_own_failure(decided);
    status_.on_settings(settings_in_force(options, {}));
    if (options.keys) set_up_access();
}

// ---- messages of other actors

void Gateway::on(const LeaderChanged& leader, const Envelope&) {
    if (leader.term < leader_.term || leader == leader_) return;  // old, or known
    leader_ = leader;
    if (leader.leader && !leader_since_) leader_since_ = context_.now();
    status_.on_leader_changed(leader);
    catch_up_.on_leader(leader.leader);
    begin_early();
    writes_.on_leader_changed(leader);
    reads_.on_leader_changed(leader);
    elections_.on_leader_changed(leader);
    members_.on_leader_changed(leader);
    watches_.on_leader_changed(leader);
    if (access_) access_->keys.on_leader(leader.leader);
}

void Gateway::on(const ProposeRefused& refused, const Envelope&) {
    writes_.on_refused(refused);
}
void Gateway::on(const OutcomesReady& ready, const Envelope&) {
    applied_ = std::max(applied_, ready.index);
    writes_.on_outcomes(ready);
    watches_.on_news(ready.index);
    if (catch_up_.on_applied(ready.index)) caught_up();
    if (access_) access_->keys.on_applied(ready.index);
    take_released();
}

void Gateway::on(const ReadIndexReply& reply, const Envelope& envelope) {
    reads_.on_confirmed(reply, envelope);
    if (catch_up_.on_answer(reply)) caught_up();
    // A state that was flushed at the end of the log applies nothing, so it has to be asked.
    if (!catch_up_.done() && !applied_) context_.tell(ActorName::state_machine, AskReport{});
    if (access_) access_->keys.on(reply);
    take_released();
}
void Gateway::on(const ReadRefused& refused, const Envelope&) {
    reads_.on_refused(refused);
}
void Gateway::on(const StateRead& state, const Envelope&) {
    reads_.on_answers(state);
}

void Gateway::on(const LogRead& read, const Envelope&) {
    log_.on_read(read);
}

void Gateway::on(const ElectionReport& report, const Envelope&) {
    status_.on_report(report);
}
void Gateway::on(const StateReport& report, const Envelope&) {
    if (!applied_ && catch_up_.on_applied(report.applied)) caught_up();
    status_.on_report(report);
}
void Gateway::on(const ReplicatorReport& report, const Envelope&) {
    elections_.on_members(report);
    status_.on_report(report);
    watches_.on_report(report);
}
void Gateway::on(const CampaignReply& reply, const Envelope& envelope) {
    elections_.on_campaign(reply, envelope.from.node);
}

void Gateway::on(const Introduction& introduction, const Envelope& envelope) {
    status_.on_introduction(introduction, envelope.from.node);
}
void Gateway::on(const PeerUp& peer, const Envelope&) {
    status_.on_peer_up(peer.peer);
    writes_.on_peer_up(peer.peer);
    members_.on_peer_up(peer.peer);
    if (access_) access_->keys.on_peer_up(peer.peer);
}

void Gateway::on(const MembersChanged& changed, const Envelope&) {
    members_.on_changed(changed, status_.described(changed.members));
}
void Gateway::on(const ChangeRefused& refused, const Envelope&) {
    members_.on_refused(refused);
}

// Requests are left alone: the log will tell whether a proposal has reached it, and election
// who leads.
void Gateway::on(const PeerLost& peer, const Envelope&) {
    if (access_) access_->keys.on_peer_lost(peer.peer);
}

void Gateway::on(const Stop&, const Envelope&) {
    if (stopping_) return;
    stopping_ = true;
    watches_.stop();
    stop_.start(kStopWithin);
}

void Gateway::on(const StateFlushed& flushed, const Envelope&) {
    snapshots_.on_flushed(flushed);
}

void Gateway::on(const BackupRead& read, const Envelope&) {
    backups_.on_read(read);
}
void Gateway::on(const Watching& watching, const Envelope&) {
    watches_.on_news(watching);
}
void Gateway::on(const WatchEvents& events, const Envelope&) {
    if (access_ && !access_->keys.recent()) check_watches();
    watches_.on_news(events);
}
void Gateway::on(const WatchEnded& ended, const Envelope&) {
    watches_.on_news(ended);
}
void Gateway::on(const StreamsTaken& taken, const Envelope&) {
    watches_.on_taken(taken);
}

// The outcomes of writes that are under way may be wrong as well.
void Gateway::on(const StateJudged& judged, const Envelope&) {
    unserved_.reset();
    if (!judged.diverged && !judged.damaged) return;
    unserved_ = not_served(judged);
    for (const RequestKey key : in_flight_.all()) {
        const InFlightRequest* request = in_flight_.find(key);
        CHECK(request != nullptr);
        if (!needs_state(request->op)) continue;
        const Failure failure = is_write(request->op) ? expired(key, *request) : *unserved_;
        replies_.give(key, failure);
    }
    watches_.end_all(*unserved_);
}

void Gateway::on(const ClusterChanged& changed, const Envelope&) {
    versions_.cluster_speaks(changed.version);
    writes_.cluster_speaks(versions_.cluster());
    writes_.belongs_to(changed.incarnation);
    begin_early();
    if (changed.expelled) watches_.expelled();
}

void Gateway::on(const SettingsChanged& changed, const Envelope&) {
    std::vector<SettingValue> in_force = settings_in_force(own_options_, changed.settings);
    for (const SettingValue& setting : in_force)
        option_named(setting.name, options_) = setting.value;
    set_limits();
    in_flight_.limit({options_.requests_max, options_.requests_per_client_max, options_.bytes_max});
    writes_.limit(options_.batch_bytes_max);
    status_.on_settings(std::move(in_force));
}

void Gateway::on(const PeerSpeaks& speaks, const Envelope&) {
    versions_.peer_speaks(speaks.peer, {speaks.oldest, speaks.newest});
    begin_early();
}

void Gateway::on(const RepliesTaken& taken, const Envelope&) {
    for (const TakenReplies& of : taken.clients)
        replies_.unread().taken(of.client.view(), of.bytes);
    reads_.on_room();
}

void Gateway::on(const PeersUnreachable& unreachable, const Envelope&) {
    status_.on_unreachable(unreachable);
}
void Gateway::on(const ClientsConnected& connected, const Envelope&) {
    status_.on_connected(connected);
}

void Gateway::on(const LongestTurn& turn, const Envelope&) {
    status_.on_turn(turn);
}

// ---- time

void Gateway::on_timer(TimerId id) {
    if (confirm_.fired(id)) confirm_keys();
    if (early_timer_.fired(id)) begin_early();
    catch_up_.on_timer(id);
    if (deadline_.fired(id)) expire(in_flight_.due(context_.now(), kExpireAtOnce));
    if (stop_.fired(id)) {
        expire(in_flight_.all());
        watches_.drop();
    }
    writes_.on_timer(id);
    reads_.on_timer(id);
    renewals_.on_timer(id);
    members_.on_timer(id);
    watches_.on_timer(id);
}

void Gateway::expire(const std::vector<RequestKey>& keys) {
    for (const RequestKey key : keys) {
        const InFlightRequest* request = in_flight_.find(key);
        CHECK(request != nullptr);
        const Failure failure = expired(key, *request);
        replies_.give(key, failure);
    }
    if (early_keys_.size() < early_.size())  // their bodies no longer count against any limit
        std::erase_if(early_, [&](const auto& early) { return !in_flight_.has(early.first); });
    elections_.prune();
}

Failure Gateway::expired(RequestKey key, const InFlightRequest& request) {
    if (request.held) return access_->expired(request);
    if (early_keys_.erase(key) > 0) {
        if (leader_.leader && !catch_up_.done())
            return {ErrorCode::no_leader,
                    "this node has started and has not caught up with the leader yet: send the "
                    "request to another node, or again later"};
        return is_read(request.op) ? reads_.expired(false) : write_failures::not_taken();
    }
    if (request.op == Op::renew)
        return {leader_.leader ? ErrorCode::timeout : ErrorCode::no_leader,
                "the lease was not renewed in time: send the request again",
                {}};
    if (is_write(request.op)) return writes_.expired(request);
    if (is_read(request.op)) {
        const Failure failure = reads_.expired(request.local);
        const auto full = replies_.unread().full(request.route.view());
        return full ? Failure{ErrorCode::busy, *full, {}} : failure;
    }
    if (is_change(request.op)) return members_.expired(key);
    if (request.op == Op::watch) return watches_.expired(key);
    if (request.op == Op::elect)
        return {ErrorCode::no_leader, "the election produced no leader in time", {}};
    if (request.op == Op::snapshot)
        return {ErrorCode::timeout, "the state is not flushed yet: the flush continues", {}};
    if (request.op == Op::backup)
        return {ErrorCode::timeout, "the backup is not ready yet: allow it more time", {}};
    return {
        ErrorCode::timeout, "the request timed out inside this node, which may be overloaded", {}};
}

void Gateway::restart_deadlines() {
    const auto next = in_flight_.next_deadline();
    if (!next || (deadline_.running() && deadline_at_ <= *next)) return;
    deadline_at_ = *next;
    deadline_.start(std::max(*next - context_.now(), Duration(0)));
}

void Gateway::on_drained() {
    if (access_) access_->keys.send_waiting();
    renewals_.send_waiting();
    writes_.send_waiting();
    reads_.send_waiting();
    status_.send_waiting();
    snapshots_.send_waiting();
    replies_.flush();
    watches_.send_waiting();
    restart_deadlines();
    if (!stopping_ || stopped_ || in_flight_.size() > 0 || !watches_.idle()) return;
    CHECK(in_flight_.bytes() == 0, "without requests nothing counts for them");
    stopped_ = true;
    stop_.stop();
    context_.tell(ActorName::bus, Stopped{});
}

std::string Gateway::describe() const {
    return "gateway with " + std::to_string(in_flight_.size()) + " requests in flight of " +
           std::to_string(in_flight_.clients()) + " clients";
}

}  // namespace raftbus
