// SPDX-License-Identifier: MPL-2.0
#include "library/embedded/local_calls.hpp"

#include <algorithm>
#include <vector>

#include "messages/incident.hpp"
#include "messages/protocol/errors.hpp"

namespace raftbus::embedded {
namespace {

using namespace std::chrono_literals;
using CallStatus = embedded::Node::Status;

// All waiting calls share the request for a session, so it has its own timeout.
constexpr Duration kSessionAttemptTime = 1s;

client::Consistency native_consistency(embedded::Node::Consistency consistency) {
    switch (consistency) {
        case embedded::Node::Consistency::lease:
            return client::Consistency::lease;
        case embedded::Node::Consistency::local:
            return client::Consistency::local;
        case embedded::Node::Consistency::linearizable:
            break;
    }
    return client::Consistency::linearizable;
}

NativeRequest request_for(const LocalCall& call) {
    if (call.writes) return client::ApplyToMachine{call.value};
    return client::QueryMachine{call.value, native_consistency(call.consistency)};
}

LocalCall::Result refusal_in(const v1::detail::Reply& reply) {
    return not_executed(std::string(reply[Field::error].text()),
                        std::string(reply[Field::message].text()));
}

bool is_temporary(const LocalCall::Result& failure) {
    return client::retry_after(client::error_named(failure.error)) == client::RetryWhen::soon;
}

}  // namespace

LocalCall::Result not_executed(std::string error, std::string message) {
    return {CallStatus::not_executed, std::move(message), std::move(error)};
}

LocalCall::Result not_executed(client::ErrorCode error, std::string message) {
    return not_executed(std::string(to_string(error)), std::move(message));
}

LocalCall::Result node_has_stopped() {
    return not_executed("STOPPED", "the node has stopped");
}

LocalCalls::LocalCalls(v1::detail::Loop& loop, LocalClients& gateway)
    : loop_(loop), gateway_(gateway) {}

void LocalCalls::start(LocalCall call) {
    constexpr std::size_t kValueBytesMax = 16 << 20;
    if (draining_) return call.done(node_has_stopped());
    if (!health_.error.empty()) return call.done(not_executed(health_.error, health_.message));
    if (call.value.size() > kValueBytesMax)
        return call.done(not_executed(client::ErrorCode::too_large,
                                      "the request has " + std::to_string(call.value.size()) +
                                          " bytes; the limit is 16 MiB"));
    const std::uint64_t id = ++last_id_;
    Pending& pending = pending_.try_emplace(id, loop_, std::move(call)).first->second;
    pending.id = id;
    pending.deadline.start_at(pending.call.deadline, [this, &pending] { on_deadline(pending); });
    v1::detail::Window& window = pending.call.writes ? writes_ : reads_;
    pending.place = {.bytes = pending.call.value.size(),
                     .began = steady_now(),
                     .deadline = pending.call.deadline};
    if (window.enter(pending.place)) return attempt(pending);
    // A refused call ends in a later turn, for the reason that attempt() gives.
    pending.place.turn = [this, &pending] {
        if (pending.place.number != 0) return attempt(pending);
        pending.deadline.start({}, [this, &pending] { on_deadline(pending); });
    };
}

// It never ends a call, so the callers' references stay valid.
void LocalCalls::attempt(Pending& pending) {
    const LocalCall& call = pending.call;
    if (draining_ || !health_.error.empty()) return;
    if (call.writes && pending.session == 0) pending.session = session_;
    pending.awaits_session = call.writes && pending.session == 0;
    if (pending.awaits_session) {
        if (client::error_named(pending.failure.error) == client::ErrorCode::busy)
            pending.failure =
                not_executed(client::ErrorCode::timeout, "no session could be opened in time");
        if (session_request_ != 0) return;
        v1::detail::Body body = client::OpenSession{};
        session_request_ = ++last_id_;
        return send(body, session_request_, kSessionAttemptTime);
    }
    v1::detail::Body body = request_for(call);
    if (call.writes)
        body.add(Field::session, pending.session).add(Field::seq, pending.place.number);
    // An attempt gets all the time, because the next one would queue behind it.
    pending.sent = steady_now();
    pending.in_flight = true;
    send(body, pending.id, call.deadline - pending.sent);
}

void LocalCalls::send(v1::detail::Body& body, std::uint64_t id, Duration timeout) {
    body.add(Field::id, id).add(Field::timeout_ms, v1::detail::to_ms(timeout));
    gateway_.send({}, std::string(body.bytes()));
}

void LocalCalls::read_replies() {
    for (const LocalClients::Reply& taken : gateway_.take_replies()) {
        const ParsedReply parsed(taken.body.view());
        const Reply& reply = parsed.root();
        const std::uint64_t id = reply[Field::id].number();
        if (const auto found = pending_.find(id); found != pending_.end())
            on_reply(found->second, reply);
        else if (id == session_request_)
            on_session(reply);
    }
}

void LocalCalls::on_session(const Reply& reply) {
    session_request_ = 0;
    session_ = reply[Field::ok].is_true() ? reply[Field::session].number() : 0;
    const LocalCall::Result failure = refusal_in(reply);
    std::vector<Pending*> waiting;
    for (auto& [id, pending] : pending_)
        if (std::exchange(pending.awaits_session, false)) waiting.push_back(&pending);
    for (Pending* const pending : waiting) {
        if (session_ != 0)
            attempt(*pending);
        else
            retry_or_fail(*pending, failure, is_temporary(failure));
    }
}

void LocalCalls::on_reply(Pending& pending, const Reply& reply) {
    pending.in_flight = false;
    const bool writes = pending.call.writes;
    if (reply[Field::ok].is_true())
        return finish(pending, {.status = reply[Field::rejected].is_true() ? CallStatus::rejected
                                                                           : CallStatus::ok,
                                .value = std::string(reply[Field::value].text()),
                                .index = reply[writes ? Field::revision : Field::at].number()});
    pending.doubtful = pending.doubtful || (writes && reply[Field::executed].text() != "no");
    const LocalCall::Result failure = refusal_in(reply);
    if (!pending.doubtful &&
        overload_named(reply[Field::reason].text()) != Incident::Reason::none) {
        (writes ? writes_ : reads_).missed(pending.place);
        return fail(pending, failure);
    }
    if (client::error_named(failure.error) != client::ErrorCode::session_expired)
        return retry_or_fail(pending, failure, is_temporary(failure));
    if (session_ == std::exchange(pending.session, 0)) session_ = 0;
    // The next session would not know of an earlier attempt.
    retry_or_fail(pending, failure, !pending.doubtful);
}

void LocalCalls::retry_or_fail(Pending& pending, LocalCall::Result failure, bool passes) {
    constexpr Duration kPauseMax = 200ms;
    if (!passes || draining_ || steady_now() + pending.pause >= pending.call.deadline)
        return fail(pending, std::move(failure));
    pending.failure = std::move(failure);
    pending.retry.start(pending.pause, [this, &pending] { attempt(pending); });
    pending.pause = std::min(2 * pending.pause, kPauseMax);
}

// The gateway answers an attempt at the deadline, and may then know that it was not executed.
void LocalCalls::on_deadline(Pending& pending) {
    constexpr Duration kReplyTime = 250ms;
    if (!pending.in_flight) return fail(pending, pending.failure);
    pending.deadline.start(kReplyTime, [this, &pending] {
        fail(pending, not_executed(client::ErrorCode::timeout, "the node did not answer in time"));
    });
}

void LocalCalls::fail(Pending& pending, LocalCall::Result failure) {
    if (pending.doubtful || (pending.in_flight && pending.call.writes))
        failure.status = CallStatus::unknown;
    finish(pending, std::move(failure));
}

void LocalCalls::finish(Pending& pending, LocalCall::Result result) {
    v1::detail::Window& window = pending.call.writes ? writes_ : reads_;
    if (result) window.succeeded(pending.sent);
    window.leave(pending.place);
    const embedded::Node::Callback done = std::move(pending.call.done);
    pending_.erase(std::uint64_t{pending.id});
    done(std::move(result));
    window.admit();
}

void LocalCalls::set_health(embedded::Node::Health health) {
    health_ = std::move(health);
    if (health_.error.empty()) return;
    while (!pending_.empty())
        fail(pending_.begin()->second, not_executed(health_.error, health_.message));
}

void LocalCalls::drain() {
    draining_ = true;
    for (auto next = pending_.begin(); next != pending_.end();) {
        Pending& pending = (next++)->second;
        if (!pending.in_flight) fail(pending, node_has_stopped());
    }
}

void LocalCalls::close() {
    draining_ = true;
    read_replies();
    while (!pending_.empty()) fail(pending_.begin()->second, node_has_stopped());
}

}  // namespace raftbus::embedded
