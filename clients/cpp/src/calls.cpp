// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/src/calls.hpp"

#include <algorithm>

namespace raftbus::v1::detail {
namespace {

constexpr std::size_t kRequestBytesMax = (16 << 20) - 100;  // leaves room for an attempt's numbers
constexpr Duration kSlack = Milliseconds(250);  // for the reply that a node sends at the deadline
constexpr Duration kFirstPause = Milliseconds(2), kLongestPause = Milliseconds(200);
constexpr Duration kQuickPatience = Milliseconds(1000), kLongestPatience = Milliseconds(600'000);

const Value* field_of(const Value::Map& fields, std::string_view name) {
    for (const auto& [field, value] : fields)
        if (field == name && !value.empty()) return &value;
    return nullptr;
}

Request::Kind kind_of(const Value* op) {
    const auto among = [op](std::initializer_list<std::string_view> names) {
        return op != nullptr && std::ranges::find(names, op->text()) != names.end();
    };
    if (among({"SET", "DELETE", "TXN", "NO-OP", "NOOP"})) return Request::Kind::write;
    if (among({"GET", "SCAN", "STATUS", "HEARTBEAT", "LOG", "MEMBERS", "KEYS", "AUDIT"}))
        return Request::Kind::read;
    if (among({"SESSION", "SNAPSHOT", "ADD", "REMOVE", "PROMOTE", "DEMOTE", "UPDATE"}))
        return Request::Kind::repeatable;
    return Request::Kind::once;
}

Value::Map without_nil(Value::Map fields) {
    std::erase_if(fields, [](const auto& field) { return field.second.empty(); });
    return fields;
}

}  // namespace

Request::Request(Value::Map fields, Duration timeout, std::string endpoint)
    : kind(kind_of(field_of(fields, "op"))),
      in_session(kind == Kind::write && !field_of(fields, "session") && !field_of(fields, "seq")),
      has_timeout_ms(field_of(fields, "timeout_ms") != nullptr),
      body(without_nil(std::move(fields))),
      timeout(timeout),
      at(std::move(endpoint)) {}

Calls::Pending::Pending(Calls& calls, Request asked, Finish then)
    : request(std::move(asked)),
      finish(std::move(then)),
      deadline(steady_now() + request.timeout),
      patience(kQuickPatience),
      pause(kFirstPause),
      exchange(calls.loop_, Exchange::Replies::one,
               [this, &calls](Outcome<Reply> reply) { calls.on_reply(*this, std::move(reply)); }),
      timer(calls.loop_) {}

void Calls::start(Request request, Finish finish) {
    const std::size_t bytes = request.body.bytes().size();
    if (bytes > kRequestBytesMax)
        return finish(Failure{Code::too_large, "the request has " + std::to_string(bytes) +
                                                   " bytes; the limit is 16 MiB"});
    Pending& call = pending_.emplace_back(*this, std::move(request), std::move(finish));
    call.place = std::prev(pending_.end());
    if (call.request.kind != Request::Kind::write && call.request.kind != Request::Kind::read) {
        call.patience = kLongestPatience;  // and it would hold up a window
        return attempt(call);
    }
    Window& window = call.request.kind == Request::Kind::write ? writes_ : reads_;
    call.window = &window;
    const std::uint64_t number = call.number =
        window.enter(bytes, [this, &call] { attempt(call); });
    window.admit();
    if (window.admitted(number)) return;  // and `call` may have ended
    call.timer.start(call.request.timeout, [this, &call] {
        this->finish(call,
                     Failure{Code::busy, "too many earlier calls of this client are waiting"});
    });
}

void Calls::close() {
    for (; !pending_.empty(); pending_.pop_front()) {
        const Pending& call = pending_.front();
        const bool sent = call.exchange.open() && &call != opener_;
        Failure failure = closed_failure();
        if (call.doubtful || (sent && call.request.kind != Request::Kind::read))
            failure.executed = Executed::unknown;
        call.finish(std::move(failure));
    }
}

void Calls::attempt(Pending& call) {
    call.timer.stop();
    Link* link = nodes_.pick(call.request.at);
    if (link == nullptr) return on_failure(call, nodes_.why_none(call.request.at));
    if (call.request.in_session && call.session == 0) call.session = session_;
    if (call.request.in_session && call.session == 0) {
        if (opener_ != nullptr)
            return on_failure(call, {Code::timeout, "no session was opened in time"});
        opener_ = &call;
        return ask(call, *link, Body(Value::Map{{"op", "SESSION"}}));
    }
    Body body = call.request.body;
    if (call.request.in_session) body.add("session", call.session).add("seq", call.number);
    ask(call, *link, std::move(body));
}

void Calls::ask(Pending& call, Link& link, Body body) {
    call.sent = steady_now();
    const Duration time = std::clamp(call.deadline - call.sent, {}, call.patience);
    if (!call.request.has_timeout_ms || &call == opener_) body.add("timeout_ms", to_ms(time));
    call.exchange.begin(link, std::move(body), time + kSlack);
}

void Calls::on_reply(Pending& call, Outcome<Reply> reply) {
    const bool opening = &call == opener_;
    if (opening) opener_ = nullptr;
    if (reply && !opening) return finish(call, std::move(reply));
    if (reply) {
        session_ = reply.value()["session"].number;
        if (session_ != 0) return attempt(call);
        return finish(call, Failure{Code::other, "the reply to SESSION names no session"});
    }
    const Failure& failure = reply.failure();
    if (is_passing(failure)) {
        nodes_.put_last(call.exchange.link());
        call.patience += (steady_now() - call.sent) / 2;  // all nodes may be slow
    }
    if (failure.executed == Executed::unknown && !opening)
        call.doubtful = call.request.kind != Request::Kind::read;
    on_failure(call, failure);
}

void Calls::on_failure(Pending& call, Failure failure) {
    if (may_repeat(call, failure) && steady_now() + call.pause < call.deadline) {
        call.timer.start(call.pause, [this, &call] { attempt(call); });
        call.pause = std::min(2 * call.pause, kLongestPause);
        return;
    }
    // In a session these hold for the earlier attempts, too.
    const bool settles =
        call.request.kind == Request::Kind::write &&
        (failure.code == Code::condition_failed || failure.code == Code::too_large);
    failure.executed = call.doubtful && !settles ? Executed::unknown : Executed::no;
    finish(call, std::move(failure));
}

bool Calls::may_repeat(Pending& call, const Failure& failure) {
    if (failure.code == Code::session_expired && call.request.in_session) {
        if (session_ == std::exchange(call.session, 0)) session_ = 0;
        return !call.doubtful;  // the next session would not know of the earlier attempt
    }
    return is_passing(failure) && (call.request.kind != Request::Kind::once || !call.doubtful);
}

void Calls::finish(Pending& call, Outcome<Reply> outcome) {
    Window* window = call.window;
    if (window != nullptr) window->leave(call.number);
    call.finish(std::move(outcome));
    pending_.erase(call.place);
    if (window != nullptr) window->admit();
}

}  // namespace raftbus::v1::detail
