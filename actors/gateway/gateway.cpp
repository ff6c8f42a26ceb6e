// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/gateway.hpp"

#include <algorithm>

#include "actors/dispatch.hpp"
#include "actors/gateway/settings.hpp"
#include "actors/gateway/translation.hpp"
#include "actors/gateway/write_failures.hpp"
#include "base/check.hpp"
#include "base/overloaded.hpp"
#include "messages/protocol/op_kinds.hpp"
#include "storage/commands/transaction.hpp"
#include "storage/kv/apply/permission.hpp"

namespace raftbus {

template class ActorOf<Gateway, GatewayInbox>;

namespace {

using client::ErrorCode;
using client::Failure;
using client::kOp;
using client::Op;
using client::OpKind;

// Requests that are answered at their deadlines in one turn, which then takes some milliseconds.
constexpr std::size_t kExpireAtOnce = 4'096;
// How long requests in flight may continue when the node is told to stop.
constexpr Duration kStopWithin = 500ms;

Failure not_served(const StateJudged& judged) {
    if (judged.damaged) return state_damaged();
    return {.code = ErrorCode::busy,
            .message =
                "this node's state has diverged, so the node serves no data: send the request to "
                "another node (the server log has the details and the next step)",
            .reason = Incident::Reason::state_wrong};
}

// The decoder should have refused whatever the log cannot hold, but no request may stop a node.
Failure unfit_for_log(const std::string& fault) {
    return {ErrorCode::bad_request, "the log cannot hold this write: " + fault};
}

// What a request counts against the limit: its id is stored a second time, and a lease may take one
// byte in a RENEW, but is stored several times and has its own part of the reply. A sorted
// scan holds keys between its turns.
std::uint64_t bytes_of(const ClientFrame& frame, const client::Decoded& decoded) {
    constexpr std::uint64_t kRenewalBytes = 128;
    const auto& operation = std::get<client::Request>(decoded.outcome).operation;
    const auto* renew = std::get_if<client::Renew>(&operation);
    const auto* scan = std::get_if<client::Scan>(&operation);
    return frame.body->size() + frame.route.size() + decoded.id.size() +
           (renew ? renew->count * kRenewalBytes : 0) +
           (scan && scan->sort ? 2 * SortedKeys::kKeyBytesMax : 0);
}

bool renews_lock(const client::Operation& operation) {
    const auto* set = std::get_if<client::Set>(&operation);
    return set != nullptr && set->renews_lock();
}

// Leases and locks must survive a flood of other requests, and probes must get an answer.
bool may_use_reserve(const client::Operation& operation) {
    const Op op = client::op_of(operation);
    return op == kOp<client::Renew> || op == kOp<client::Status> || renews_lock(operation);
}

bool may_append(Op op) {
    const OpKind kind = info_of(op).kind;
    return is_write(op) || kind == OpKind::renewal || kind == OpKind::membership;
}

}  // namespace

Gateway::Gateway(Context& context, const GatewayOptions& options)
    : context_(context),
      own_options_(options),
      options_(options),
      versions_(context.self().node, options.versions),
      catch_up_(context, timers_, options.catches_up),
      in_flight_({options.requests_max, options.requests_per_client_max, options.bytes_max}),
      replies_(context, in_flight_,
               {options.unread_bytes_max, options.unread_bytes_per_client_max}),
      writes_(context, timers_, options_, in_flight_, replies_),
      reads_(context, timers_, in_flight_, replies_, options),
      renewals_(context, timers_,
                {in_flight_, replies_, writes_, reads_, std::bind_front(&Gateway::author, this),
                 applied_}),
      status_(context, options_, in_flight_, replies_, versions_),
      log_(context, options_, in_flight_, replies_),
      elections_(context, timers_, in_flight_, replies_),
      snapshots_(context, in_flight_, replies_),
      backups_(context, replies_),
      views_(context, replies_),
      audits_(context, replies_),
      members_(context, timers_, options_, in_flight_, replies_),
      watches_(context, timers_, options_, in_flight_, replies_),
      access_(context, timers_, options, in_flight_, replies_, watches_,
              [this] { on_access_timer(); }),
      version_wait_(context, timers_, in_flight_, options.version_patience,
                    [this] { retry_waiting(); }),
      deadline_(context, timers_, gateway_timer::kDeadline, [this] { on_deadline(); }),
      stop_(timers_, gateway_timer::kStop, [this] { on_stop_timeout(); }) {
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
    writes_.guarded_by(access_);
    reads_.guarded_by(access_);
    status_.guarded_by(access_);
    status_.ask_overload_by([this] {
        return reads_.overloaded() ? Incident::Reason::scan_overload : writes_.overload();
    });
}

void Gateway::start() {
    access_.start();
}

// ---- requests

void Gateway::on(const ClientRequests& requests, const Envelope&) {
    for (const ClientFrame& frame : requests.frames) {
        if (frame.body && frame.fault != ClientFault::answered)
            take(frame, next_request());
        else
            end_faulty(frame, next_request());
    }
}

// Decodes a request, takes it in flight, and begins it. `held_until` is its deadline, if it has
// waited at the gate.
void Gateway::take(const ClientFrame& frame, RequestId name, std::optional<Moment> held_until) {
    const client::Decoded decoded = client::decode_request(frame.body->view(), limits_);
    const ArrivedRequest arrived{frame, decoded, name};
    note_arrival(arrived, held_until.has_value());
    const Moment deadline = held_until ? *held_until : deadline_of(decoded);

    const std::optional<auth::Caller> caller = pass_gate(arrived, deadline, held_until.has_value());
    if (!caller) return;
    if (const auto failure = refusal_of(arrived)) return replies_.refuse(arrived, *failure);

    const RequestKey key = admit(arrived, deadline, *caller);
    const auto& request = std::get<client::Request>(decoded.outcome);
    if (awaits_version(request))
        wait_for_version(key, request, frame);
    else
        begin(key, request, *caller);
}

// The bus has answered this frame itself, or has not received all of it.
void Gateway::end_faulty(const ClientFrame& frame, RequestId name) {
    if (frame.fault == ClientFault::answered) return replies_.trace_answered(frame, name);
    const client::Decoded decoded{{}, client::not_whole(frame.fault)};
    const ArrivedRequest arrived{frame, decoded, name};
    if (context_.traced()) replies_.marks().arrived(arrived);
    replies_.refuse(arrived, std::get<Failure>(decoded.outcome));
}

void Gateway::note_arrival(const ArrivedRequest& arrived, bool was_held) {
    const auto& [frame, decoded, name] = arrived;
    if (!decoded.sender.program.empty()) context_.name_client(frame.route.view(), decoded.sender);
    if (!was_held && context_.traced()) replies_.marks().arrived(arrived);
    watches_.heard(frame.route.view());
}

// Returns the caller, or nullopt if the gate of a secured cluster has refused or holds the request.
std::optional<auth::Caller> Gateway::pass_gate(const ArrivedRequest& arrived, Moment deadline,
                                               bool was_held) {
    if (!access_.concerns(arrived.frame) || stopping()) return auth::Caller();
    return access_.pass({arrived, deadline, was_held});
}

// Returns why a request is not taken in flight.
std::optional<Failure> Gateway::refusal_of(const ArrivedRequest& arrived) const {
    const auto& [frame, decoded, name] = arrived;
    if (const auto* malformed = std::get_if<Failure>(&decoded.outcome)) return *malformed;
    if (stopping())
        return Failure{.code = ErrorCode::busy,
                       .message = "this node is stopping: send the request to another one",
                       .reason = Incident::Reason::stopping};
    const auto& request = std::get<client::Request>(decoded.outcome);
    const Op op = client::op_of(request.operation);
    const std::uint64_t bytes = bytes_of(frame, decoded);
    if (const auto full = in_flight_.full(frame.route.view(), bytes);
        full &&
        !(may_use_reserve(request.operation) && in_flight_.fits_reserve(frame.route.view(), bytes)))
        return Failure{ErrorCode::busy, *full};
    if (request.needs_version && !awaits_version(request))
        if (const auto refusal = versions_.refusal(*request.needs_version))
            return Failure{ErrorCode::unsupported, *refusal};
    if (info_of(op).has(client::kLong) || decoded.id.size() >= kInlineBytesMax)
        if (const auto full = replies_.unread().full(frame.route.view()))
            return Failure{ErrorCode::busy, *full};
    const bool damaged = unserved_ && unserved_->code == ErrorCode::damaged;
    if (unserved_ && (needs_state(op) || (damaged && op == kOp<client::Snapshot>)))
        return unserved_;
    if (phase_ == Phase::removed && needs_leader(request.operation))
        return Failure{ErrorCode::no_leader,
                       "this node was removed from the cluster: send the request to another one"};
    return std::nullopt;
}

bool Gateway::needs_leader(const client::Operation& operation) const {
    const Op op = client::op_of(operation);
    return is_write(op) || op == kOp<client::Renew> ||
           (is_query(op) && consistency_of(operation) != client::Consistency::local);
}

Moment Gateway::deadline_of(const client::Decoded& decoded) const {
    const auto* request = std::get_if<client::Request>(&decoded.outcome);
    if (!request || !request->timeout_ms) return context_.now() + options_.timeout_default;
    constexpr Duration kWholeRangeTimeoutMax = 24h;
    const bool walks_range = std::holds_alternative<client::Count>(request->operation) ||
                             std::holds_alternative<client::DeleteRange>(request->operation);
    const auto max = static_cast<std::uint64_t>(
        (walks_range ? kWholeRangeTimeoutMax : options_.timeout_max) / 1ms);
    return context_.now() + std::chrono::milliseconds(std::min(*request->timeout_ms, max));
}

RequestKey Gateway::admit(const ArrivedRequest& arrived, Moment deadline, auth::Caller caller) {
    const auto& [frame, decoded, name] = arrived;
    const auto& request = std::get<client::Request>(decoded.outcome);
    const RequestKey key = in_flight_.add({
        .route = frame.route,
        .id = std::string(decoded.id),
        .op = client::op_of(request.operation),
        .trace = request.trace,
        .local = consistency_of(request.operation) == client::Consistency::local,
        .with_last_change = request.with_last_change,
        .request = name,
        .bytes = bytes_of(frame, decoded),
        .deadline = deadline,
        .caller = caller,
        .taken = context_.now(),
    });
    in_flight_.keys(key).describe(request.operation);
    return key;
}

RequestId Gateway::next_request() {
    ++requests_taken_;
    return {context_.self().node, options_.life << 32 | requests_taken_};
}

// A revision that this node has not applied may exist all the same: only the leader knows.
client::Consistency Gateway::consistency_of(const client::Operation& operation) const {
    const client::View view = client::view_of(operation);
    const bool ahead = view.consistency == client::Consistency::local && view.as_of > applied_;
    return ahead ? client::Consistency::linearizable : view.consistency;
}

LeaseQuery Gateway::asked_by(auth::Caller caller, LeaseQuery query) const {
    query.owner = lease_user(caller, access_.keys.keyring());
    if (query.owner == Leases::kAnyAccount) query.account = caller.holder;
    return query;
}

// Copies what is kept of the request: its frame may share the memory of a whole burst.
void Gateway::begin(RequestKey key, const client::Request& request, auth::Caller caller) {
    const Op op = client::op_of(request.operation);
    if (is_query(op))
        begin_read(key, request.operation, caller);
    else if (takes_session(op) || op == kOp<client::OpenSession>)
        begin_write(key, request, caller);
    else
        begin_other(key, request.operation, caller);
}

void Gateway::begin_read(RequestKey key, const client::Operation& operation, auth::Caller caller) {
    Query query = query_of(operation, options_, reads_.key_copies());
    if (auto* leases = std::get_if<LeaseQuery>(&query))
        *leases = asked_by(caller, std::move(*leases));
    reads_.add(key, consistency_of(operation), std::move(query));
}

void Gateway::begin_write(RequestKey key, const client::Request& request, auth::Caller caller) {
    const client::Operation& operation = request.operation;
    std::string bytes;
    auto [command, cost] = command_of(operation, options_, bytes);
    command.author = author(caller);
    if (takes_session(client::op_of(operation))) command.traceparent = request.traceparent;
    if (request.session) {
        command.session = request.session->session;
        command.seq = request.session->seq;
    }
    if (command.kind == CommandKind::set)
        cost = WriteCost{.lock_renewals = renews_lock(operation)};
    else if (const char* const fault = validate(command); fault || !cost)
        return replies_.give(key, unfit_for_log(fault ? fault : "a malformed transaction"));
    writes_.add(key, command, *cost);
}

void Gateway::begin_other(RequestKey key, const client::Operation& operation, auth::Caller caller) {
    const Author by = author(caller);
    const auto change = [&](MemberChange wanted) { members_.add(key, std::move(wanted), by.name); };
    std::visit(
        Overloaded{
            [&](const client::Renew& renew) {
                const LeaseForm form =
                    renew.many ? LeaseForm::renewed_many : LeaseForm::renewed_one;
                renewals_.add(key, asked_by(caller, {.form = form,
                                                     .leases = client::read_renewal(renew),
                                                     .with_version = renew.with_version}));
            },
            [&](const client::Heartbeat&) { reads_.add_heartbeat(key); },
            [&](const client::Status&) { status_.add(key); },
            [&](const client::Members&) { status_.add(key); },
            [&](const client::Log& log) { log_.add(key, log); },
            [&](const client::Elect& elect) { elections_.add(key, elect); },
            [&](const client::Snapshot&) { snapshots_.add(key); },
            [&](const client::Backup& backup) {
                backup.of_view() ? views_.add(key, backup) : backups_.add(key, backup);
            },
            [&](const client::Demote& demote) { change(change_of(demote)); },
            [&](const client::Add& add) { change(change_of(add)); },
            [&](const client::Update& update) { change(change_of(update)); },
            [&](const client::Remove& remove) {
                change(change_of(ChangeKind::remove, remove.node));
            },
            [&](const client::Promote& promote) {
                change(change_of(ChangeKind::promote, promote.node));
            },
            [&](const client::Audit& audit) { audits_.add(key, audit); },
            [&](const client::Keys& keys) {
                if (const auto refusal = access_.refusal_to_list(caller))
                    return replies_.give(key, *refusal);
                replies_.give(key, client::KeysReply{access_.keys.keyring(), keys.name,
                                                     access_.previous_uses()});
            },
            [&](const client::ChangeKey& wanted) { change_keyring(key, wanted, caller); },
            [&](const client::Watch& watch) { watches_.add(key, watch); },
            [&](const client::Cancel&) { watches_.cancel(key); },
            [&](const client::KeepAlive& sign) { watches_.keep_alive(key, sign.with_progress); },
            [&](const client::Incarnate& incarnate) {
                change(change_of(incarnate, context_.random(kIndexEnd)));
            },
            []<class T>(const T&) {
                static_assert(client::kInfo<T>.kind == OpKind::write ||
                                  client::kInfo<T>.kind == OpKind::query ||
                                  std::is_same_v<T, client::OpenSession>,
                              "add a handler above");
                CHECK(false, "begin() handles writes and queries");
            },
        },
        operation);
}

// ---- requests that come before the cluster's version and settings

// After a start, a request waits for the node to catch up if its answer needs that anyway, or if it
// would be refused.
//
// Below the floor, a request that appends to the log waits until its deadline, because the next
// leader raises the version, and clients do not repeat a request after UNSUPPORTED.
//
// A cluster that was just formed is about to speak the newest version. Requests that need that wait
// for it, but not for long, and not if some member is known not to speak it. A node that has
// just started does not know the version, so each request that needs a leader waits for its
// catch-up.
bool Gateway::awaits_version(const client::Request& request) const {
    if (versions_.below_floor() && may_append(client::op_of(request.operation))) return true;
    if (versions_.cluster() >= kVersions.newest && catch_up_.done()) return false;
    const std::uint64_t wanted = request.needs_version.value_or(0);
    const bool too_old = !versions_.has(wanted) && versions_.may_speak(wanted);
    if (!catch_up_.done()) return too_old || needs_leader(request.operation);
    return too_old && !version_wait_.timed_out();
}

void Gateway::wait_for_version(RequestKey key, const client::Request& request,
                               const ClientFrame& frame) {
    const auto* query = std::get_if<client::QueryMachine>(&request.operation);
    if (query && query->confirm_ms != 0 && !leader_.leader)
        return replies_.give(key, GatewayReads::unconfirmed());
    version_wait_.add(key, frame.body->view());
    if (catch_up_.done()) version_wait_.start_timer();
}

// Until the node has caught up, only the largest possible setting is a reason for a refusal.
void Gateway::set_limits() {
    const auto limit = [&](std::string_view name, std::uint64_t in_force) {
        return catch_up_.done() ? in_force : std::max(in_force, find_tunable(name)->most);
    };
    limits_ = {limit("key-bytes-max", options_.key_bytes_max),
               limit("value-bytes-max", options_.value_bytes_max),
               options_.leases,
               limit("key-versions", options_.key_versions) != 0,
               limit("txn-parts-max", options_.txn_parts_max),
               options_.machine_version != 0};
}

void Gateway::caught_up() {
    version_wait_.on_caught_up();
    set_limits();
    retry_waiting();
}

void Gateway::retry_waiting() {
    version_wait_.retry([this](RequestKey key, std::string_view body) {
        const client::Decoded decoded = client::decode_request(body, limits_);
        const auto* request = std::get_if<client::Request>(&decoded.outcome);
        const auth::Caller caller = in_flight_.find(key)->caller;
        if (!request)  // the limits have changed
            replies_.give(key, std::get<Failure>(decoded.outcome));
        else if (awaits_version(*request))
            return false;
        else if (const auto refusal = versions_.refusal(request->needs_version.value_or(0)))
            replies_.give(key, Failure{ErrorCode::unsupported, *refusal});
        else if (const auto denial = access_.recheck(caller, request->operation))
            replies_.give(key, *denial);
        else
            begin(key, *request, caller);
        return true;
    });
    if (catch_up_.done()) version_wait_.start_timer();
}

// ---- authentication

Author Gateway::author(auth::Caller caller) const {
    if (caller) return access_.author(caller);
    return caller.is_guest() ? Author::guest() : Author();
}

void Gateway::change_keyring(RequestKey key, const client::ChangeKey& wanted, auth::Caller caller) {
    const auth::KeyChange change = client::read_change(wanted, limits_);
    if (const auto refusal = access_.refusal_to_change(caller, change))
        return replies_.give(key, *refusal);
    const std::string bytes = auth::encode_change(change);
    writes_.add(key, {.kind = CommandKind::keys, .value = bytes, .author = author(caller)});
}

void Gateway::take_released() {
    while (const auto released = access_.release())
        take(released->frame, released->name, released->deadline);
}

void Gateway::on_access_timer() {
    take_released();
    access_.check_watches();
    if (versions_.below_floor() || stopping() || unserved_) return;
    if (const auto change = access_.own_change(options_.timeout_default))
        writes_.add(change->first, {.kind = CommandKind::keys, .value = change->second});
}

void Gateway::on(const KeyringChanged& changed, const Envelope&) {
    access_.on(changed);
    take_released();
}

void Gateway::on(const NodeKeys& nodes, const Envelope&) {
    access_.keys.on(nodes);
}

// ---- messages of other actors

void Gateway::on(const LeaderChanged& leader, const Envelope&) {
    if (leader.term < leader_.term || leader == leader_) return;  // old, or known
    leader_ = leader;
    if (leader.leader) version_wait_.on_leader();
    status_.on_leader_changed(leader);
    catch_up_.on_leader(leader.leader);
    retry_waiting();
    writes_.on_leader_changed(leader);
    reads_.on_leader_changed(leader);
    elections_.on_leader_changed(leader);
    members_.on_leader_changed(leader);
    watches_.on_leader_changed(leader);
    access_.keys.on_leader(leader.leader);
}

void Gateway::on(const OutcomesReady& ready, const Envelope&) {
    applied_ = std::max(applied_, ready.index);
    writes_.on_outcomes(ready);
    watches_.on_news(AppliedUpTo{ready.index, ready.last_change});
    if (catch_up_.on_applied(ready.index)) caught_up();
    access_.keys.on_applied(ready.index);
    take_released();
}

void Gateway::on(const ReadIndexReply& reply, const Envelope& envelope) {
    reads_.on_confirmed(reply, envelope);
    if (catch_up_.on_answer(reply)) caught_up();
    // A state that was flushed at the end of the log applies nothing, so it has to be asked.
    if (!catch_up_.done() && !applied_) context_.tell(ActorName::state_machine, AskReport{});
    access_.keys.on(reply);
    take_released();
}

void Gateway::on(const StateReport& report, const Envelope&) {
    if (!applied_ && catch_up_.on_applied(report.applied)) caught_up();
    status_.on_report(report);
}
void Gateway::on(const ReplicatorReport& report, const Envelope&) {
    elections_.on_members(report);
    status_.on_report(report);
    watches_.on_report(report);
    writes_.on_report(report, applied_);
}

void Gateway::on(const PeerUp& peer, const Envelope&) {
    status_.on_peer_up(peer.peer);
    writes_.on_peer_up(peer.peer);
    members_.on_peer_up(peer.peer);
    access_.keys.on_peer_up(peer.peer);
}

// Requests are left alone: the log will tell whether a proposal has reached it, and election
// who leads.
void Gateway::on(const PeerLost& peer, const Envelope&) {
    access_.keys.on_peer_lost(peer.peer);
}

void Gateway::on(const Stop&, const Envelope&) {
    if (stopping()) return;
    phase_ = Phase::stopping;
    watches_.stop();
    stop_.start(kStopWithin);
}

void Gateway::on(const WatchEvents& events, const Envelope&) {
    if (access_.keys.in_force() && !access_.keys.recent()) access_.check_watches();
    watches_.on_news(events);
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
    if (!versions_.below_floor()) writes_.on_floor_reached();
    writes_.belongs_to(changed.incarnation);
    retry_waiting();
    if (!changed.expelled) return;
    watches_.expelled();
    if (phase_ != Phase::running) return;
    phase_ = Phase::removed;
    stop_.start(kStopWithin);
    members_.announce_own_removal();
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
    retry_waiting();
}

void Gateway::on(const RepliesTaken& taken, const Envelope&) {
    for (const TakenReplies& of : taken.clients)
        replies_.unread().taken(of.client.view(), of.bytes);
    reads_.on_room();
}

// ---- time

void Gateway::on_deadline() {
    expire(in_flight_.due(context_.now(), kExpireAtOnce));
}

void Gateway::on_stop_timeout() {
    expire(in_flight_.all());
    if (stopping()) watches_.drop();
}

void Gateway::expire(const std::vector<RequestKey>& keys) {
    for (const RequestKey key : keys) {
        const InFlightRequest* request = in_flight_.find(key);
        CHECK(request != nullptr);
        Failure failure = expired(key, *request);
        if (failure.code == ErrorCode::no_leader && !status_.founding().empty())
            failure.message = status_.founding();
        replies_.give(key, failure);
    }
    version_wait_.free_removed();
    elections_.prune();
}

Failure Gateway::expired(RequestKey key, const InFlightRequest& request) {
    if (request.held) return access_.expired(request);
    if (version_wait_.remove(key)) {
        if (leader_.leader && !catch_up_.done())
            return {ErrorCode::no_leader,
                    "this node has started and has not caught up with the leader yet: send the "
                    "request to another node, or again later"};
        if (leader_.leader && versions_.below_floor())
            return {ErrorCode::no_leader,
                    "the cluster version is still " + std::to_string(versions_.cluster()) +
                        ", so this node cannot write: if that lasts, make an upgraded node the "
                        "leader with raftbus elect"};
        return is_read(request.op) ? reads_.expired(false) : write_failures::not_taken();
    }
    switch (info_of(request.op).kind) {
        case OpKind::write:
        case OpKind::sessionless:
            return writes_.expired(request);
        case OpKind::query:
        case OpKind::heartbeat: {
            const Failure failure = reads_.expired(request.local);
            const auto full = replies_.unread().full(request.route.view());
            return full ? Failure{ErrorCode::busy, *full} : failure;
        }
        case OpKind::renewal:
            return {leader_.leader ? ErrorCode::timeout : ErrorCode::no_leader,
                    "the lease was not renewed in time: send the request again"};
        case OpKind::membership:
            return members_.expired(key);
        case OpKind::watch:
            return watches_.expired(key);
        case OpKind::election:
            return {ErrorCode::no_leader, "the election produced no leader in time"};
        case OpKind::snapshot:
            return {ErrorCode::timeout, "the state is not flushed yet: the flush continues"};
        case OpKind::backup:
            return {ErrorCode::timeout, "the backup is not ready yet: allow it more time"};
        case OpKind::local:
            break;
    }
    return {
        ErrorCode::timeout, "the request timed out inside this node, which may be overloaded", {}};
}

void Gateway::on_drained() {
    access_.keys.send_waiting();
    renewals_.send_waiting();
    writes_.send_waiting();
    reads_.send_waiting();
    status_.send_waiting();
    snapshots_.send_waiting();
    replies_.flush();
    watches_.send_waiting();
    if (const auto next = in_flight_.next_deadline()) deadline_.fire_by(*next);
    if (phase_ != Phase::stopping || in_flight_.size() > 0 || !watches_.idle()) return;
    CHECK(in_flight_.bytes() == 0, "without requests nothing counts for them");
    phase_ = Phase::stopped;
    stop_.stop();
    context_.tell(ActorName::bus, Stopped{});
}

std::string Gateway::describe() const {
    return "gateway with " + std::to_string(in_flight_.size()) + " requests in flight of " +
           std::to_string(in_flight_.clients()) + " clients";
}

}  // namespace raftbus
