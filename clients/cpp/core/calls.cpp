// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/core/calls.hpp"

#include <algorithm>
#include <utility>

#include "messages/incident.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::v1::detail {
namespace {

constexpr std::size_t kRequestBytesMax = kMessageBytesMax - 100;  // room for an attempt's numbers
constexpr Duration kSlack = 250ms;  // for the reply that a node sends at the deadline
constexpr Duration kFirstPause = 2ms, kLongestPause = 200ms;
constexpr Duration kLongestPatience = 10min;

const Value* field_of(const Value::Map& fields, std::string_view name) {
    for (const auto& [field, value] : fields)
        if (field == name && !value.empty()) return &value;
    return nullptr;
}

Request::Kind kind_of(std::string_view op) {
    if (op == client::kInfo<client::QueryMachine>.name) return Request::Kind::query;
    if (op == client::kInfo<client::Scan>.name || op == client::kInfo<client::Count>.name)
        return Request::Kind::scan;
    if (op == client::kInfo<client::Renew>.name) return Request::Kind::renewal;
    if (op == "NOOP") return Request::Kind::write;  // A node accepts this spelling too.
    const auto& rows = client::kOperations.rows;
    const auto* row = std::ranges::find(rows, op, &client::OpInfo::name);
    switch (row == std::end(rows) ? client::Retry::once : row->retry) {
        case client::Retry::in_session:
            return Request::Kind::write;
        case client::Retry::read:
            return Request::Kind::read;
        case client::Retry::idempotent:
            return Request::Kind::repeatable;
        case client::Retry::once:
            break;
    }
    return Request::Kind::once;
}

std::string_view op_in(const Value::Map& fields) {
    const Value* op = field_of(fields, to_string(Field::op));
    return op != nullptr ? op->text() : std::string_view();
}

Value::Map without_nil(Value::Map fields) {
    std::erase_if(fields, [](const auto& field) { return field.second.empty(); });
    return fields;
}

// A node reports these only after it has consulted the session, so they are the outcome of every
// attempt of a write. Any other refusal, such as TOO_LARGE, applies to one attempt only.
bool settles(Code code) {
    return code == Code::condition_failed || code == Code::lease_expired ||
           code == Code::quota_exceeded;
}

// The node's "executed: no" describes the last attempt, but callers read it as the call's outcome.
void mark_earlier_doubt(Failure& refusal) {
    refusal.message.insert(0, "an earlier attempt may have been executed; the last one failed: ");
    if (auto* fields = std::get_if<Value::Map>(&refusal.reply.data))
        for (auto& [name, value] : *fields)
            if (name == "executed") value = "unknown";
}

Failure window_crowded() {
    return {Code::busy, "too many earlier calls of this client are waiting"};
}

// Estimates the memory of a page from its first item.
std::size_t page_bytes(const Reply& reply) {
    constexpr std::size_t kItemBytes = 64;
    const auto items = reply[Field::items].list();
    if (items.empty()) return 0;
    return items.size() * (kItemBytes + items[0][0].text().size() + items[0][1].text().size());
}

bool names_overload(const Failure& failure) {
    return overload_named(failure.reply[Field::reason].text()) != Incident::Reason::none;
}

// Under overload only this request moves, because a node needs a steady stream of requests to
// refuse early. A pending write stays, because only there its retry adds no work.
void choose_next_node(Request& request, const Link& last, const Failure& failure, Nodes& nodes) {
    const Link* next = nullptr;
    if (names_overload(failure) && request.at.empty())
        next = failure.executed == Executed::unknown ? &last : nodes.pick({}, {last.endpoint()});
    if (next == nullptr) return nodes.put_last(last);
    if (!request.favourite) request.favourite = std::make_shared<std::string>();
    *request.favourite = next->endpoint();
}

}  // namespace

Request::Request(Body body, TimeLimit timeout)
    : kind(kind_of(body.op())),
      in_session(kind == Kind::write),
      body(std::move(body)),
      timeout(timeout) {}

Request::Request(Value::Map fields, TimeLimit timeout, std::string endpoint)
    : kind(kind_of(op_in(fields))),
      in_session(kind == Kind::write && !field_of(fields, "session") && !field_of(fields, "seq")),
      has_timeout_ms(field_of(fields, "timeout_ms") != nullptr),
      body(without_nil(std::move(fields))),
      timeout(timeout),
      at(std::move(endpoint)) {}

Calls::Pending::Pending(Calls& calls, Request&& asked, Finish&& then)
    : request(std::move(asked)),
      bare(request.body.mark()),
      finish(std::move(then)),
      search(steady_now()),
      began(search),
      deadline(began + request.timeout.time),
      patience(request.patience),
      pause(kFirstPause),
      exchange(calls.loop_, Exchange::Replies::one,
               [this, &calls](Outcome<Reply>&& reply) { calls.on_reply(*this, std::move(reply)); }),
      timer(calls.loop_) {}

void Calls::start(Request&& request, Finish&& finish) {
    const std::size_t bytes = request.body.bytes().size();
    if (bytes > kRequestBytesMax)
        return finish(Failure{Code::too_large, "the request has " + std::to_string(bytes) +
                                                   " bytes; the limit is 16 MiB"});
    Pending& call = pending_.emplace_back(*this, std::move(request), std::move(finish));
    call.place = std::prev(pending_.end());
    if (call.request.kind != Request::Kind::write && !call.request.reads()) {
        call.patience = kLongestPatience;  // and it would hold up a window
        return attempt(call);
    }
    Window& window = window_for(call.request.kind);
    call.window = &window;
    call.in_window.bytes = bytes;
    call.in_window.began = call.began;
    call.in_window.deadline = call.deadline;
    if (window.enter(call.in_window)) return attempt(call);
    call.in_window.turn = [this, &call] {
        if (call.in_window.number == 0) return this->finish(call, window_crowded());
        attempt(call);
    };
    await_admission(call);
}

Window& Calls::window_for(Request::Kind kind) {
    if (kind == Request::Kind::write) return writes_;
    if (kind == Request::Kind::scan) return scans_;
    return kind == Request::Kind::renewal ? renewals_ : reads_;
}

// Extends the deadline first. Only a call that is delayed needs this.
Duration Calls::time_left(Pending& call) const {
    if (call.request.timeout.outlasts_failover)
        call.deadline = std::max(call.deadline, call.began + nodes_.failover_wait());
    return call.deadline - steady_now();
}

void Calls::await_admission(Pending& call) {
    const Duration left = time_left(call);
    if (left <= 0s) return finish(call, window_crowded());
    call.in_window.deadline = call.deadline;
    call.timer.start(left, [this, &call] { await_admission(call); });
}

bool Calls::in_doubt() const {
    return std::ranges::any_of(pending_, [this](const Pending& call) { return in_doubt(call); });
}

bool Calls::in_doubt(const Pending& call) const {
    return call.doubtful || (in_flight(call) && !call.request.reads());
}

void Calls::close() {
    for (; !pending_.empty(); pending_.pop_front()) {
        const Pending& call = pending_.front();
        Failure failure = closed_failure();
        if (in_doubt(call)) failure.executed = Executed::unknown;
        call.finish(std::move(failure));
    }
    writes_.clear();
    reads_.clear();
    scans_.clear();
    renewals_.clear();
    opener_ = nullptr;
}

// The newest calls end first, so no window admits a call meanwhile.
void Calls::drain() {
    draining_ = true;
    for (auto kept = pending_.end(); kept != pending_.begin();) {
        Pending& call = *std::prev(kept);
        if (in_flight(call))
            --kept;
        else
            give_up(call, closed_failure());
    }
    opener_ = nullptr;
}

void Calls::attempt(Pending& call) {
    call.timer.stop();
    Link* link = call.request.favourite ? nodes_.pick(*call.request.favourite) : nullptr;
    if (link == nullptr)
        link = call.request.at.empty() ? nodes_.search(call.search) : nodes_.pick(call.request.at);
    if (link == nullptr) return await_link(call);
    Body& body = call.request.body;
    body.take_back(call.bare);
    if (!call.request.in_session) return ask(call, *link, body);
    if (call.session == 0) call.session = session_;
    if (call.session != 0)
        return ask(call, *link,
                   body.add(Field::session, call.session).add(Field::seq, call.in_window.number));
    if (opener_ != nullptr) return await_session(call);
    opener_ = &call;
    Body opening = client::OpenSession{};
    ask(call, *link, opening);
}

void Calls::await_link(Pending& call) {
    if (const auto refusal = nodes_.refusal(call.request.at);
        refusal && !nodes_.expects_new_key(*refusal))
        return give_up(call, *refusal);
    const Duration left = time_left(call);
    if (left > 0s && !nodes_.exhausted(call.search))
        return call.timer.await_news(std::min(left, kNextNodeAfter),
                                     [this, &call] { attempt(call); });
    // The time may end during a search, while the node of the last attempt is still there.
    const bool reachable = call.failure && nodes_.pick(call.request.at) != nullptr;
    give_up(call, reachable ? *call.failure : nodes_.why_none(call.request.at));
}

void Calls::await_session(Pending& call) {
    const Duration left = time_left(call);
    if (left <= 0s)
        return give_up(call, {Code::timeout, "no session could be opened before the timeout"});
    call.timer.await_news(left, [this, &call] {
        if (steady_now() < call.deadline) return attempt(call);
        await_session(call);
    });
}

void Calls::ask(Pending& call, Link& link, Body& body) {
    call.sent = steady_now();
    if (call.request.kind == Request::Kind::query) {
        // The node has all the remaining time, unless it cannot even begin.
        body.add(Field::confirm_ms, to_ms(kQuickPatience));
        call.patience = std::max(time_left(call), Duration());
        call.asked.push_back(link.status()[Field::node].number());
    }
    Duration time = std::max(call.deadline - call.sent, Duration());
    // On a local link, the next attempt would only queue behind this one. The request for a session
    // stays short, because other calls wait for it.
    if (!link.local() || &call == opener_)
        time = std::min(time, call.met_overload ? kLongestPatience : call.patience);
    if (!call.request.has_timeout_ms || &call == opener_) body.add(Field::timeout_ms, to_ms(time));
    link.set_reading(call.request.reads());
    if (call.request.timeout.outlasts_failover) link.ask_status_if_delayed();
    call.exchange.begin(link, body, time + kSlack, call.sent);
}

void Calls::on_reply(Pending& call, Outcome<Reply>&& reply) {
    const bool opening = &call == opener_;
    if (opening) {
        opener_ = nullptr;
        loop_.tell_news();
    }
    const Link& link = call.exchange.link();
    if (call.request.last != nullptr)
        *call.request.last = {link.endpoint(), steady_now() - call.sent, opening, !link.up(),
                              !reply && reply.failure().executed == Executed::no};
    if (call.request.favourite) *call.request.favourite = reply ? link.endpoint() : "";
    if (reply && call.window != nullptr) call.window->succeeded(call.sent);
    if (reply && call.window == &scans_) scans_.expect_replies_of(page_bytes(reply.value()));
    if (reply && !opening) return finish(call, std::move(reply));
    if (reply) {
        session_ = reply.value()[Field::session].number();
        // A restore ends all sessions. The client must notice it before a lock is taken in a new
        // one.
        call.exchange.link().refresh_status();
        if (session_ != 0) return attempt(call);
        return finish(call, Failure{Code::other, "the reply to SESSION contains no session ID"});
    }
    const Failure& failure = reply.failure();
    if (is_passing(failure)) {
        choose_next_node(call.request, link, failure, nodes_);
        call.patience += (steady_now() - call.sent) / 2;  // all nodes may be slow
    }
    // After a refusal for overload, the next node gets all the remaining time, and decides.
    // A local link has no next node.
    const bool overload = names_overload(failure);
    if (failure.executed == Executed::unknown && !opening) call.doubtful = !call.request.reads();
    const bool decides = std::exchange(call.met_overload, overload) || link.local();
    if (decides && overload && !call.doubtful) {
        if (call.window != nullptr) call.window->missed(call.in_window);
        return give_up(call, failure);
    }
    if (call.request.kind == Request::Kind::query) return on_query_failure(call, link, failure);
    // Each attempt counts from the first key again.
    if (failure.code == Code::timeout &&
        call.request.body.op() == client::kInfo<client::Count>.name)
        call.patience = kLongestPatience;
    on_failure(call, failure);
}

// Only a timeout leaves it open whether the machine has received the query.
void Calls::on_query_failure(Pending& call, const Link& link, Failure failure) {
    if (failure.code != Code::timeout) {
        call.asked.pop_back();
        return on_failure(call, std::move(failure));
    }
    if (link.up()) return give_up(call, std::move(failure));
    if (nodes_.can_lose_another(call.asked)) return on_failure(call, std::move(failure));
    failure.message = "the connection to " + link.endpoint() +
                      " broke during the query, which may have crashed that node. The query is "
                      "not repeated, because another crash might end the quorum";
    if (call.request.last != nullptr) call.request.last->withheld = true;
    give_up(call, std::move(failure));
}

void Calls::on_failure(Pending& call, Failure failure) {
    if (!may_repeat(call, failure) || draining_ || call.pause >= time_left(call))
        return give_up(call, std::move(failure));
    call.failure = std::make_unique<Failure>(std::move(failure));
    call.search = steady_now() + call.pause;
    call.timer.start(call.pause, [this, &call] {
        if (steady_now() < call.deadline) return attempt(call);
        give_up(call, *call.failure);  // this thread was kept waiting
    });
    call.pause = std::min(2 * call.pause, kLongestPause);
}

void Calls::give_up(Pending& call, Failure failure) {
    const bool settled = call.request.kind == Request::Kind::write && settles(failure.code);
    if (!call.doubtful || settled)
        failure.executed = Executed::no;
    else if (std::exchange(failure.executed, Executed::unknown) == Executed::no)
        mark_earlier_doubt(failure);
    finish(call, std::move(failure));
}

bool Calls::may_repeat(Pending& call, const Failure& failure) {
    if (failure.code == Code::session_expired && call.request.in_session) {
        if (session_ == std::exchange(call.session, 0)) session_ = 0;
        return !call.doubtful;  // the next session would not know of the earlier attempt
    }
    const bool passing = is_passing(failure) || nodes_.expects_new_key(failure);
    return passing && (call.request.kind != Request::Kind::once || !call.doubtful);
}

void Calls::finish(Pending& call, Outcome<Reply>&& outcome) {
    Window* window = call.window;
    if (window != nullptr) window->leave(call.in_window);
    call.finish(std::move(outcome));
    pending_.erase(call.place);
    if (window != nullptr) window->admit();
}

}  // namespace raftbus::v1::detail
