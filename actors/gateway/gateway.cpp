// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/gateway.hpp"

#include <algorithm>

#include "actors/dispatch.hpp"
#include "actors/gateway/transactions.hpp"
#include "actors/gateway/write_failures.hpp"
#include "messages/check.hpp"
#include "messages/client/op_kinds.hpp"
#include "storage/commands/sessions.hpp"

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
    kSessions,
    kMoreAnswers,
    kMoreNews,
    kLeaderless,
    kPieces,
    kConfirm
};

// Requests that are answered at their deadlines in one turn, which then takes some milliseconds.
constexpr std::size_t kExpireAtOnce = 4'096;
// How long requests in flight may continue when the node is told to stop.
constexpr Duration kStopWithin = 500ms;

Command command_of(const client::Set& set) {
    Command command{CommandKind::set, set.key, set.value, set.condition.if_revision,
                    set.condition.if_value};
    command.ttl_ms = set.ttl_ms.value_or(0);
    return command;
}
Command command_of(const client::Delete& erase) {
    return {
        CommandKind::erase, erase.key, {}, erase.condition.if_revision, erase.condition.if_value};
}
Failure not_served(const StateJudged& judged) {
    if (judged.damaged) return state_damaged();
    return {ErrorCode::busy,
            "this node's state differs from the other nodes', so this node serves nothing from it: "
            "send the request to another node (this node's log says more; raftbus repair --force "
            "rebuilds the state)",
            {}};
}

// What a request counts against the limit: its id is stored a second time.
std::uint64_t bytes_of(const ClientFrame& frame, std::string_view id) {
    return frame.body->size() + frame.route.size() + id.size();
}

template <class... Functions>
struct Overloaded : Functions... {
    using Functions::operator()...;
};
template <class... Functions>
Overloaded(Functions...) -> Overloaded<Functions...>;

}  // namespace

Gateway::Gateway(Context& context, const GatewayOptions& options)
    : context_(context),
      options_(options),
      limits_{options.key_bytes_max, options.value_bytes_max, options.leases},
      versions_(context.self().node, options.versions),
      in_flight_({options.requests_max, options.requests_per_client_max, options.bytes_max}),
      replies_(context, in_flight_,
               {options.unread_bytes_max, options.unread_bytes_per_client_max}),
      writes_(context, options_, in_flight_, replies_, {kRetryWrites, kMoreAnswers, kPieces}),
      reads_(context, in_flight_, replies_, kRetryReads),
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
      sessions_timer_(context, kSessions),
      deadline_(context, kDeadline),
      stop_(context, kStop) {
    const auto fault = fault_in(options);
    CHECK(!fault, fault->reason);
    CHECK(options.life <= UINT16_MAX, "numbers of requests have 16 bits for it");
    watches_.ask_newest_by([this](RequestKey key) { reads_.add_newest(key); });
    reads_.on_newest([this](RequestKey key, LogIndex newest) { watches_.on_newest(key, newest); });
    if (options.keys) set_up_access();
}

// ---- requests

void Gateway::on(const ClientRequests& requests, const Envelope&) {
    for (const ClientFrame& frame : requests.frames) take(frame);
}

// Refuses the request at once, or takes it in flight. `held_until`: its deadline, if it has waited
// at the gate.
void Gateway::take(const ClientFrame& frame, std::optional<Moment> held_until) {
    if (!frame.body) return replies_.refuse(frame.route, {}, client::not_whole(frame.fault));
    watches_.heard(frame.route.view());
    const client::Decoded decoded = client::decode_request(frame.body->view(), limits_);
    const Moment deadline = held_until ? *held_until : deadline_of(decoded);
    auth::Caller caller;
    if (!frame.public_key.empty() && !stopping_) {
        caller = access_.value().pass({frame, decoded, deadline, held_until.has_value()});
        if (!caller) return;
    }
    if (const auto* failure = std::get_if<Failure>(&decoded.outcome))
        return replies_.refuse(frame.route, decoded.id, *failure);
    if (stopping_)
        return replies_.refuse(
            frame.route, decoded.id,
            {ErrorCode::busy, "this node is stopping: send the request to another one", {}});
    if (const auto full = in_flight_.full(frame.route.view(), bytes_of(frame, decoded.id)))
        return replies_.refuse(frame.route, decoded.id, {ErrorCode::busy, *full, {}});

    const auto& request = std::get<client::Request>(decoded.outcome);
    if (request.needs_version)
        if (const auto refusal = versions_.refusal(*request.needs_version))
            return replies_.refuse(frame.route, decoded.id, {ErrorCode::unsupported, *refusal, {}});
    if (may_be_long(client::op_of(request.operation)) || decoded.id.size() >= kInlineBytesMax)
        if (const auto full = replies_.unread().full(frame.route.view()))
            return replies_.refuse(frame.route, decoded.id, {ErrorCode::busy, *full, {}});
    const Op op = client::op_of(request.operation);
    const bool damaged = unserved_ && unserved_->code == ErrorCode::damaged;
    if (unserved_ && (needs_state(op) || (damaged && op == Op::snapshot)))
        return replies_.refuse(frame.route, decoded.id, *unserved_);
    begin(admit(frame, decoded, deadline, caller), request, author(caller));
}

Moment Gateway::deadline_of(const client::Decoded& decoded) const {
    const auto* request = std::get_if<client::Request>(&decoded.outcome);
    if (!request || !request->timeout_ms) return context_.now() + options_.timeout_default;
    const auto max = static_cast<std::uint64_t>(options_.timeout_max / 1ms);
    return context_.now() + std::chrono::milliseconds(std::min(*request->timeout_ms, max));
}

RequestKey Gateway::admit(const ClientFrame& frame, const client::Decoded& decoded, Moment deadline,
                          auth::Caller caller) {
    const auto& request = std::get<client::Request>(decoded.outcome);
    const RequestId name = next_request();
    // The mark names keys, and the tracer's own may have been revoked.
    if (context_.traced() && (!access_ || access_->keys.recent()))
        context_.mark(name, client::to_text(request.operation));
    return in_flight_.add({
        .route = frame.route,
        .id = std::string(decoded.id),
        .op = client::op_of(request.operation),
        .trace = request.trace,
        .local = is_local(request.operation),
        .request = name,
        .bytes = bytes_of(frame, decoded.id),
        .deadline = deadline,
        .caller = caller,
        .taken = context_.now(),
    });
}

RequestId Gateway::next_request() {
    ++requests_taken_;
    return {context_.self().node, options_.life << 32 | requests_taken_};
}

// Copies what is kept of the request: its frame may share the memory of a whole burst.
void Gateway::begin(RequestKey key, const client::Request& request, const Author& by) {
    const auto change = [&](MemberChange wanted) { members_.add(key, std::move(wanted), by.name); };
    const auto write = [&](Command command) {
        command.author = by;
        command.traceparent = request.traceparent;
        if (request.session) {
            command.session = request.session->session;
            command.seq = request.session->seq;
        }
        writes_.add(key, command);
    };
    std::visit(Overloaded{
                   [&](const client::Set& set) { write(command_of(set)); },
                   [&](const client::Delete& erase) { write(command_of(erase)); },
                   [&](const client::NoOp&) { write(Command{}); },
                   [&](const client::OpenSession&) { open_session(key); },
                   [&](const client::Txn& txn) {
                       const std::string body =
                           pack_transaction(client::read_txn(txn, limits_), options_);
                       Command command{.kind = CommandKind::transaction};
                       command.value = body;
                       write(command);
                   },
                   [&](const client::Get& get) {
                       reads_.add(key, get.consistency, GetQuery{SharedBytes::copy(get.key)});
                   },
                   [&](const client::Scan& scan) { begin_scan(key, scan); },
                   [&](const client::Heartbeat&) { reads_.add_heartbeat(key); },
                   [&](const client::Status&) { status_.add(key); },
                   [&](const client::Members&) { status_.add(key); },
                   [&](const client::Log& log) { log_.add(key, log); },
                   [&](const client::Elect& elect) { elections_.add(key, elect); },
                   [&](const client::Snapshot&) { snapshots_.add(key); },
                   [&](const client::Backup& backup) { backups_.add(key, backup); },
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
                   [&](const client::Keys&) { list_keys(key, by); },
                   [&](const client::ChangeKey& wanted) { change_keys(key, wanted, by); },
                   [&](const client::Watch& watch) { watches_.add(key, watch); },
                   [&](const client::Cancel&) { watches_.cancel(key); },
                   [&](const client::KeepAlive&) { watches_.keep_alive(key); },
                   [&](const client::Incarnate& incarnate) {
                       change(change_of(incarnate, context_.random(kIndexEnd)));
                   },
               },
               request.operation);
}

void Gateway::open_session(RequestKey key) {
    sessions_.push_back(key);
    maybe_open_sessions();
}

// In version 1 a session's id may be used again in another cluster. So sessions wait for version 2,
// but not for long, and not if some member is known not to speak it.
void Gateway::maybe_open_sessions() {
    const bool waits = versions_.cluster() < 2 && versions_.may_speak(2);
    const Moment now = context_.now();
    if (waits && (!leader_since_ || now < *leader_since_ + options_.session_patience)) {
        if (leader_since_ && !sessions_timer_.running())
            sessions_timer_.start(*leader_since_ + options_.session_patience - now);
        return;
    }
    for (const RequestKey key : std::exchange(sessions_, {}))
        if (const InFlightRequest* request = in_flight_.find(key))
            writes_.add(key, {.kind = CommandKind::session,
                              .ttl_ms = options_.session_life_ms,
                              .author = author(request->caller)});
}

void Gateway::begin_scan(RequestKey key, const client::Scan& scan) {
    KeyRange range = range_of(scan);
    ScanQuery query;
    query.start = SharedBytes::copy(range.start);
    if (range.end) query.end = SharedBytes::own(std::move(*range.end));
    query.limit = std::min(scan.limit, options_.scan_items_max);
    query.bytes_max = options_.scan_bytes_max;
    query.keys_only = scan.keys_only;
    reads_.add(key, scan.consistency, std::move(query));
}

// ---- messages of other actors

void Gateway::on(const LeaderChanged& leader, const Envelope&) {
    if (leader.term < leader_.term || leader == leader_) return;  // old, or known
    leader_ = leader;
    if (leader.leader && !leader_since_) leader_since_ = context_.now();
    status_.on_leader_changed(leader);
    if (!sessions_.empty()) maybe_open_sessions();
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
    writes_.on_outcomes(ready);
    watches_.on_news(ready.index);
    if (access_) access_->keys.on_applied(ready.index);
    take_released();
}

void Gateway::on(const ReadIndexReply& reply, const Envelope& envelope) {
    reads_.on_confirmed(reply, envelope);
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
    status_.on_report(report);
}
void Gateway::on(const ReplicatorReport& report, const Envelope&) {
    elections_.on_members(report);
    status_.on_report(report);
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
    maybe_open_sessions();
    if (changed.expelled) watches_.expelled();
}

void Gateway::on(const PeerSpeaks& speaks, const Envelope&) {
    versions_.peer_speaks(speaks.peer, {speaks.oldest, speaks.newest});
    maybe_open_sessions();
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
    if (sessions_timer_.fired(id)) maybe_open_sessions();
    if (deadline_.fired(id)) expire(in_flight_.due(context_.now(), kExpireAtOnce));
    if (stop_.fired(id)) {
        expire(in_flight_.all());
        watches_.drop();
    }
    writes_.on_timer(id);
    reads_.on_timer(id);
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
    elections_.prune();
}

Failure Gateway::expired(RequestKey key, const InFlightRequest& request) {
    if (request.held) return access_->expired(request);
    if (std::erase(sessions_, key) > 0) return write_failures::not_taken();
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
    return {ErrorCode::timeout, "this node's own actors did not answer in time", {}};
}

void Gateway::restart_deadlines() {
    const auto next = in_flight_.next_deadline();
    if (!next || (deadline_.running() && deadline_at_ <= *next)) return;
    deadline_at_ = *next;
    deadline_.start(std::max(*next - context_.now(), Duration(0)));
}

void Gateway::on_drained() {
    if (access_) access_->keys.send_waiting();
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
