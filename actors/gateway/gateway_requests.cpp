// SPDX-License-Identifier: MPL-2.0
// gateway_requests: the part of the gateway that takes requests: which are refused at once, which
// wait for the cluster's version, and which part works on each of the others.
#include <algorithm>

#include "actors/gateway/gateway.hpp"
#include "actors/gateway/translation.hpp"
#include "messages/check.hpp"
#include "messages/protocol/op_kinds.hpp"
#include "messages/protocol/store_ops.hpp"
#include "storage/kv/commands/permission.hpp"
#include "storage/kv/commands/transaction.hpp"

namespace raftbus {
namespace {

using client::ErrorCode;
using client::Failure;
using client::Op;

// What a request counts against the limit: its id is stored a second time, and a lease may take one
// byte in a RENEW, but is stored several times and has its own part of the reply.
std::uint64_t bytes_of(const ClientFrame& frame, const client::Decoded& decoded) {
    constexpr std::uint64_t kRenewalBytes = 128;
    const auto* renew =
        std::get_if<client::Renew>(&std::get<client::Request>(decoded.outcome).operation);
    return frame.body->size() + frame.route.size() + decoded.id.size() +
           (renew ? renew->count * kRenewalBytes : 0);
}

template <class... Functions>
struct Overloaded : Functions... {
    using Functions::operator()...;
};
template <class... Functions>
Overloaded(Functions...) -> Overloaded<Functions...>;

}  // namespace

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
    if (const auto full = in_flight_.full(frame.route.view(), bytes_of(frame, decoded)))
        return replies_.refuse(frame.route, decoded.id, {ErrorCode::busy, *full, {}});

    const auto& request = std::get<client::Request>(decoded.outcome);
    const bool waits = awaits_version(request);
    if (request.needs_version && !waits)
        if (const auto refusal = versions_.refusal(*request.needs_version))
            return replies_.refuse(frame.route, decoded.id, {ErrorCode::unsupported, *refusal, {}});
    if (may_be_long(client::op_of(request.operation)) || decoded.id.size() >= kInlineBytesMax)
        if (const auto full = replies_.unread().full(frame.route.view()))
            return replies_.refuse(frame.route, decoded.id, {ErrorCode::busy, *full, {}});
    const Op op = client::op_of(request.operation);
    const bool damaged = unserved_ && unserved_->code == ErrorCode::damaged;
    if (unserved_ && (needs_state(op) || (damaged && op == Op::snapshot)))
        return replies_.refuse(frame.route, decoded.id, *unserved_);
    const RequestKey key = admit(frame, decoded, deadline, caller);
    if (!waits) return begin(key, request, caller);
    early_.emplace_back(key, SharedBytes::copy(frame.body->view()));
    early_keys_.insert(key);
    in_flight_.prune(early_, prune_early_at_, [](const auto& early) { return early.first; });
    wake_early();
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
        .local = consistency_of(request.operation) == client::Consistency::local,
        .request = name,
        .bytes = bytes_of(frame, decoded),
        .deadline = deadline,
        .caller = caller,
        .taken = context_.now(),
    });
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

std::uint32_t Gateway::lease_user_of(auth::Caller caller) const {
    return caller ? lease_user(caller, access_->keys.keyring()) : 0;
}

// Copies what is kept of the request: its frame may share the memory of a whole burst.
void Gateway::begin(RequestKey key, const client::Request& request, auth::Caller caller) {
    const client::Operation& operation = request.operation;
    const Op op = client::op_of(operation);
    if (is_query(op))
        return reads_.add(key, consistency_of(operation),
                          query_of(operation, options_, lease_user_of(caller), read_keys_));
    if (!takes_session(op) && op != Op::session) return begin_other(key, operation, caller);
    std::string bytes;
    Command command = command_of(operation, options_, limits_, bytes);
    command.author = author(caller);
    if (op != Op::session) command.traceparent = request.traceparent;
    if (request.session) {
        command.session = request.session->session;
        command.seq = request.session->seq;
    }
    if (command.kind == CommandKind::set) return writes_.add(key, command);
    // The decoder should have refused whatever the log cannot hold, but no request may stop a node.
    if (const char* fault = validate(command);
        fault || (command.kind == CommandKind::transaction && !read_transaction(command.value)))
        return replies_.give(
            key, Failure{ErrorCode::bad_request, std::string("the log cannot hold this write: ") +
                                                     (fault ? fault : "a malformed transaction")});
    writes_.add(key, command, expensive_steps(command));
}

void Gateway::begin_other(RequestKey key, const client::Operation& operation, auth::Caller caller) {
    const Author by = author(caller);
    const auto change = [&](MemberChange wanted) { members_.add(key, std::move(wanted), by.name); };
    std::visit(Overloaded{
                   [&](const client::Renew& renew) {
                       renewals_.add(key,
                                     {renew.many ? LeaseForm::renewed_many : LeaseForm::renewed_one,
                                      client::read_renewal(renew), lease_user_of(caller)});
                   },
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
                   [](const auto&) { CHECK(false, "it is neither a write nor a query"); },
               },
               operation);
}

// ---- requests that come before the cluster's version and settings

// After a start, a request waits for the node to catch up if its answer needs that anyway, or if it
// would be refused.
//
// A cluster that was just formed is about to speak the newest version. Requests that need that wait
// for it, but not for long, and not if some member is known not to speak it. So do sessions: in
// version 1 their ids may be used again in another cluster.
bool Gateway::awaits_version(const client::Request& request) const {
    if (versions_.cluster() >= kVersions.newest && catch_up_.done()) return false;
    const Op op = client::op_of(request.operation);
    const std::uint64_t wanted = std::max<std::uint64_t>(
        {request.needs_version.value_or(0), op == Op::session ? 2U : 0U,
         request.traceparent.empty() || !is_write(op) ? 0U : kKnowsTraceContext});
    const bool too_old = versions_.cluster() < wanted && versions_.may_speak(wanted);
    if (!catch_up_.done())
        return too_old || is_write(op) || op == Op::renew ||
               (is_query(op) && consistency_of(request.operation) != client::Consistency::local);
    return too_old &&
           (!leader_since_ || context_.now() < *leader_since_ + options_.session_patience);
}

// Until the node has caught up, only the largest possible setting is a reason for a refusal.
void Gateway::set_limits() {
    const auto limit = [&](std::string_view name, std::uint64_t in_force) {
        return catch_up_.done() ? in_force : std::max(in_force, find_tunable(name)->most);
    };
    limits_ = {limit("key-bytes-max", options_.key_bytes_max),
               limit("value-bytes-max", options_.value_bytes_max), options_.leases};
}

void Gateway::caught_up() {
    leader_since_ = context_.now();
    set_limits();
    begin_early();
}

void Gateway::wake_early() {
    if (early_.empty() || !leader_since_ || early_timer_.running() || !catch_up_.done()) return;
    early_timer_.start(*leader_since_ + options_.session_patience - context_.now());
}

void Gateway::begin_early() {
    for (const auto& [key, body] : std::exchange(early_, {})) {
        const InFlightRequest* waiting = in_flight_.find(key);
        early_keys_.erase(key);
        if (!waiting) continue;
        const client::Decoded decoded = client::decode_request(body.view(), limits_);
        const auto* request = std::get_if<client::Request>(&decoded.outcome);
        if (!request)  // the limits have changed
            replies_.give(key, std::get<Failure>(decoded.outcome));
        else if (awaits_version(*request))
            early_keys_.insert(early_.emplace_back(key, body).first);
        else if (const auto refusal = versions_.refusal(request->needs_version.value_or(0)))
            replies_.give(key, Failure{ErrorCode::unsupported, *refusal, {}});
        else
            begin(key, *request, waiting->caller);
    }
    wake_early();
}

}  // namespace raftbus
