// SPDX-License-Identifier: MPL-2.0
#include "etcd/translator/exchange.hpp"

#include "etcd/translator/client_errors.hpp"
#include "etcd/translator/failures.hpp"
#include "etcd/translator/methods.hpp"

namespace raftbus::etcd {
namespace {

using namespace std::chrono_literals;

// A native request may take as long as the client waits, within these bounds.
constexpr Duration kNativeTimeoutDefault = 7s, kNativeTimeoutMax = 24h;
constexpr Duration kLongWorkPoll = 250ms;
// A request that a limit has refused is repeated after this time.
constexpr Duration kThrottledRetry = 100ms;
// A call without a deadline repeats such a request for this long.
constexpr Duration kThrottledMax = 60s;
constexpr Duration kBudgetPoll = 20ms;
// The gateway has one limit for the events of all clients, so paused ones delay all others.
constexpr Duration kPauseMax = 2s;

// Events pause at the first number of unsent bytes, and continue at the second.
struct FlowBounds {
    std::uint64_t pause_at, resume_at;
};
constexpr FlowBounds kUsualFlow{1 << 20, 256 << 10}, kScarceFlow{16 << 10, 0};

FlowBounds flow_bounds(const Budget& budget) {
    return budget.full(Pool::events) ? kScarceFlow : kUsualFlow;
}

}  // namespace

Exchange::Exchange(Translator& translator, Call call, Responder& responder)
    : translator_(translator),
      call_(std::move(call)),
      responder_(&responder),
      begun_(translator.now()),
      held_bytes_(translator.budget()) {
    if (call_.timeout) deadline_ = translator.now() + *call_.timeout;
    translator.meters().count_start(*call_.method);
}

void Exchange::start() {
    if (!open()) return;
    started_ = true;
    if (call_.method->streams()) supervise();
    call_.method->begin(*this);
    for (const std::string& request : std::exchange(held_, {})) deliver(request);
    held_bytes_.set(0);
    if (requests_ended_) end_requests();
}

void Exchange::refuse(const RpcStatus& status) {
    if (!open()) return;
    trace_end(status);
    std::exchange(responder_, nullptr)->refuse(status);
    close(status.code);
}

void Exchange::supervise() {
    if (!std::exchange(supervised_, true)) translator_.supervise(shared_from_this());
}

// A client resumes a stream that ends as unavailable.
void Exchange::receive(std::string_view request) {
    if (!open()) return;
    translator_.meters().count_received(*call_.method, request.size());
    const Budget& budget = translator_.budget();
    if (!budget.admits(request.size()) || responder_->unsent() >= 2 * budget.share())
        return finish(too_many_requests());
    if (started_) return deliver(request);
    held_bytes_.add(sizeof(std::string) + held_.emplace_back(request).size());
}

void Exchange::deliver(std::string_view request) {
    if (!open() || !on_request) return;
    if (traced_ == Traced::failure) traced_ = Traced::request;
    // JSON is longer by a third, because it encodes keys and values in base64.
    const std::size_t bytes_max = translator_.options().request_bytes_max;
    if (request.size() > (call_.format == Format::json ? bytes_max / 3 * 4 : bytes_max))
        return finish(request_too_large());
    try {
        // A method that takes one request ignores further ones.
        if (call_.method->shape == Shape::both_stream)
            on_request(request);
        else
            std::exchange(on_request, nullptr)(request);
    } catch (const Malformed& error) {
        finish(own_error(Code::invalid_argument,
                         std::string("the request cannot be decoded: ") + error.what()));
    }
}

void Exchange::end_requests() {
    requests_ended_ = true;
    if (!started_ || !open()) return;
    if (on_request && call_.method->shape != Shape::both_stream)
        return finish(own_error(Code::invalid_argument, "the call has ended without a request"));
    if (on_requests_end) on_requests_end();
}

void Exchange::send_bytes(std::string message) {
    if (!open()) return;
    leave_lists();
    translator_.meters().count_sent(*call_.method, message.size());
    responder_->send(std::move(message));
    if (watch_route_ && flow_ == Flow::open &&
        responder_->unsent() >= flow_bounds(translator_.budget()).pause_at)
        pause_events();
}

void Exchange::pause_events() {
    flow_ = Flow::paused;
    translator_.native().set_flow(*watch_route_, LocalFlow::paused);
    if (!on_stall_ended) return;
    run_after(kPauseMax, [this, pause = ++pauses_] {
        if (flow_ != Flow::paused || pause != pauses_) return;
        flow_ = Flow::stalled;
        translator_.native().set_flow(*watch_route_, LocalFlow::open);
    });
}

void Exchange::send_part(std::string part, std::uint64_t message_bytes) {
    if (!open()) return;
    translator_.meters().count_sent(*call_.method, part.size());
    responder_->send_part(std::move(part), message_bytes);
}

void Exchange::send_parts(std::vector<std::string> parts) {
    std::uint64_t message_bytes = 0;
    for (const std::string& part : parts) message_bytes += part.size();
    leave_lists();
    for (std::string& part : parts) send_part(std::move(part), message_bytes);
}

// The transport is in the middle of its output, so the waiting function runs later.
void Exchange::on_sent() {
    if (!open()) return;
    if (on_read_ && responder_->unsent() <= kUsualFlow.resume_at)
        run_after({}, std::exchange(on_read_, nullptr));
    if (flow_ == Flow::open || responder_->unsent() > flow_bounds(translator_.budget()).resume_at)
        return;
    if (std::exchange(flow_, Flow::open) == Flow::stalled) return run_after({}, on_stall_ended);
    translator_.native().set_flow(*watch_route_, LocalFlow::open);
}

void Exchange::await_reader(std::function<void()> then) {
    if (!open()) return;
    if (responder_->unsent() <= kUsualFlow.resume_at) return then();
    on_read_ = std::move(then);
    supervise();
}

void Exchange::await_room(std::function<void()> then) {
    leave_lists();
    await_reader([this, then = std::move(then)] { await_budget(then); });
}

// The share may have filled again while the call waited for the lists.
void Exchange::await_budget(std::function<void()> then) {
    const bool full = translator_.budget().full(Pool::events);
    if (!full && enter_lists()) return then();
    leave_lists();
    auto again = [this, then = std::move(then)] { await_budget(then); };
    full ? run_after(kBudgetPoll, std::move(again)) : await_lists(std::move(again));
}

bool Exchange::enter_lists() {
    if (!ticket_) ticket_ = translator_.lists().try_enter();
    return ticket_ != nullptr;
}

void Exchange::await_lists(std::function<void()> then, bool refusable) {
    on_admitted_ = std::move(then);
    supervise();
    translator_.lists().wait(*this, refusable ? deadline_ : std::nullopt, translator_.now());
}

void Exchange::on_admitted(ListQueue::Ticket ticket) {
    ticket_ = std::move(ticket);
    std::exchange(on_admitted_, nullptr)();
}

void Exchange::finish(const RpcStatus& status) {
    if (!open()) return;
    const RpcStatus told = as_clients_need_it(call_, reword ? reword(status) : status);
    trace_end(reword ? status : told);
    std::exchange(responder_, nullptr)->finish(told);
    close(told.code);
}

void Exchange::trace_failure(const RpcStatus& status) {
    if (std::exchange(traced_, Traced::request) != Traced::failure)
        translator_.native().trace_failure(call_.route, call_.method->grpc_name, status);
}

void Exchange::trace_else_branch() {
    if (std::exchange(traced_, Traced::failure) != Traced::failure)
        translator_.native().trace(call_.route, call_.method->grpc_name,
                                   client::summary_of_else_branch(0));
}

// Probes and scrapes are no requests of clients.
void Exchange::trace_end(const RpcStatus& status) {
    if (call_.method->is_page()) return;
    if (status.code != Code::ok) return trace_failure(status);
    if (traced_ == Traced::nothing)
        translator_.native().trace(call_.route, call_.method->grpc_name, {});
}

void Exchange::abandon() {
    if (std::exchange(responder_, nullptr)) close(Code::cancelled);
}

void Exchange::close(Code code) {
    translator_.meters().count_end(*call_.method, code, translator_.now() - begun_);
    leave_lists();
    on_admitted_ = on_read_ = nullptr;
    while (!watches_.empty()) cancel_watch(*watches_.begin());
    if (watch_route_) translator_.native().set_flow(*watch_route_, LocalFlow::closed);
    if (code != Code::ok && on_failure) on_failure();
}

OnReply Exchange::while_open(OnReply on_reply) {
    return [self = weak_from_this(), on_reply = std::move(on_reply)](const ValueView& reply) {
        const auto exchange = self.lock();
        if (!exchange || !exchange->open()) return;
        const bool ok = succeeded(reply);
        exchange->admitted_ = exchange->admitted_ || ok;
        if (!ok) {
            exchange->traced_ = Traced::failure;
        } else if (exchange->call_.method->streams()) {
            exchange->traced_ = Traced::request;
        } else if (const ValueView& held = reply[Field::succeeded]; !held.empty()) {
            if (!held.is_true()) exchange->traced_ = Traced::failure;
        }
        on_reply(reply);
    };
}

void Exchange::ask(NativeRequest request, OnReply on_success, OnReply on_any_reply) {
    auto on_reply = [this, on_success = std::move(on_success)](const ValueView& reply) {
        succeeded(reply) ? on_success(reply) : fail(reply);
    };
    try_to(std::move(request), std::move(on_reply), std::move(on_any_reply));
}

// The lack of a leader may mean that the node was removed a moment ago. etcd's client repeats a
// write on another node only if the call is refused, so a call without any effect waits for that
// news.
void Exchange::fail(const ValueView& reply) {
    const RpcStatus status = status_of(reply);
    // The node logs the alarm as soon as a status shows it.
    if (failed_with(reply, ErrorCode::quota_exceeded) && !translator_.quota().state().alarm())
        translator_.view().with_status([](const ValueView&) {});
    if (admitted_ || call_.method->streams() || !failed_with(reply, ErrorCode::no_leader) ||
        reply[Field::executed].text() == "unknown")
        return finish(status);
    translator_.view().with_status(while_open([this, status](const ValueView&) {
        translator_.serves() ? finish(status) : refuse(server_stopped());
    }));
}

// Each request of a stream is a call of its own for the user's limits.
void Exchange::try_to(NativeRequest request, OnReply on_reply, OnReply on_any_reply) {
    if (admitted_ && call_.method->shape != Shape::both_stream)
        persist(std::move(request), std::move(on_reply), std::move(on_any_reply),
                deadline_.value_or(translator_.now() + kThrottledMax));
    else
        send_native(std::move(request), std::move(on_reply), std::move(on_any_reply));
}

void Exchange::persist(NativeRequest request, OnReply on_reply, OnReply on_any_reply,
                       Moment until) {
    auto retry = [this, request, on_reply = std::move(on_reply), on_any_reply,
                  until](const ValueView& reply) {
        if (!is_throttled(reply) || translator_.now() >= until) return on_reply(reply);
        supervise();
        run_after(kThrottledRetry, [=, this] { persist(request, on_reply, on_any_reply, until); });
    };
    send_native(std::move(request), std::move(retry), std::move(on_any_reply));
}

// Without a deadline, a call waits as long as in etcd.
Duration Exchange::default_timeout() const {
    return std::max<Duration>(kNativeTimeoutDefault,
                              5s + 2 * translator_.options().election_timeout);
}

// Returns the handler for a request that may outlast the default timeout.
OnReply Exchange::track_long_request(OnReply on_reply) {
    if (long_work_->requests++ == 0) long_work_->since = translator_.now();
    if (!std::exchange(long_work_->polled, true)) poll_long_work();
    return [this, on_reply = std::move(on_reply)](const ValueView& reply) {
        --long_work_->requests;
        on_reply(reply);
    };
}

void Exchange::poll_long_work() {
    run_after(kLongWorkPoll, [this] {
        const bool late =
            long_work_->requests > 0 && translator_.now() - long_work_->since >= default_timeout();
        const bool cut_off =
            !translator_.serves() ||
            translator_.view().leaderless_for() >= 2 * translator_.options().election_timeout;
        if (late && cut_off) return finish(etcd_error(Code::unavailable, "request timed out"));
        poll_long_work();
    });
}

NativeField Exchange::native_timeout(Duration least) const {
    const Duration left = deadline_ ? *deadline_ - translator_.now() : default_timeout();
    const Duration timeout = std::clamp(left, least, kNativeTimeoutMax);
    return {Field::timeout_ms, static_cast<std::uint64_t>(timeout / 1ms)};
}

// A reply that is needed after the end of the call must not end with the call's deadline.
void Exchange::send_native(NativeRequest request, OnReply on_reply, OnReply on_any_reply) {
    if (is_overdue()) return finish(deadline_exceeded());
    Duration least = on_any_reply ? kNativeTimeoutDefault : Duration(1ms);
    if (long_work_ && !translator_.view().leaderless_for()) {
        least = kNativeTimeoutMax;
        on_reply = track_long_request(std::move(on_reply));
    }
    request.add({native_timeout(least)});
    on_reply = while_open(std::move(on_reply));
    if (on_any_reply)
        on_reply = [first = std::move(on_any_reply),
                    second = std::move(on_reply)](const ValueView& reply) {
            first(reply);
            second(reply);
        };
    if (traced_ == Traced::nothing) traced_ = Traced::request;
    translator_.native().send(call_.route, std::move(request), std::move(on_reply));
}

void Exchange::ask_as_node(NativeRequest request, OnReply on_reply) {
    request.add({native_timeout(1ms)});
    translator_.native().send({}, std::move(request), while_open(std::move(on_reply)));
}

std::uint64_t Exchange::watch(const client::Watch& request, OnReply on_message) {
    NativeClient& native = translator_.native();
    leave_lists();
    supervise();
    if (!watch_route_) {
        watch_route_ = call_.route;
        watch_route_->number = translator_.new_route();
        native.set_flow(*watch_route_, LocalFlow::open);
    }
    auto handler = [this, on_message = std::move(on_message)](const ValueView& message) {
        if (!succeeded(message)) {
            watches_.erase(message[Field::id].number());
            translator_.native().forget(message[Field::id].number());
        }
        on_message(message);
    };
    const std::uint64_t id = native.send(*watch_route_, request, while_open(std::move(handler)),
                                         NativeClient::Replies::many);
    watches_.insert(id);
    return id;
}

void Exchange::cancel_watch(std::uint64_t id) {
    if (watches_.erase(id) > 0) translator_.native().cancel(*watch_route_, id);
}

void Exchange::ask_progress(OnReply on_reply) {
    // The gateway drops the reply if the route is closed first, so it counts as a watch until then.
    auto handler = [this, on_reply = std::move(on_reply)](const ValueView& reply) {
        watches_.erase(reply[Field::id].number());
        on_reply(reply);
    };
    watches_.insert(translator_.native().send(watch_route_.value(),
                                              client::KeepAlive{.with_progress = true},
                                              while_open(std::move(handler))));
}

void Exchange::run_after(Duration delay, std::function<void()> work) {
    translator_.run_at(translator_.now() + delay, if_open(std::move(work)));
}

}  // namespace raftbus::etcd
