// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/core/lock_holder.hpp"

#include <algorithm>
#include <random>

#include "os/this_process.hpp"

namespace raftbus::v1::detail {
namespace {

constexpr Duration kTakeAgainAfter = 100ms;

Duration lock_ttl(std::int64_t ms) {
    return std::clamp<std::chrono::milliseconds>(std::chrono::milliseconds(ms), 0ms,
                                                 std::chrono::days(365));
}

}  // namespace

LockClaim LockClaim::draw(std::string_view name) {
    std::random_device random;
    const std::uint64_t id = std::uint64_t{random()} << 32 | random();
    return {"lock/" + std::string(name), describe_holder(std::to_string(id))};
}

Body LockClaim::release_request() const {
    return client::Delete{.key = key, .condition = {.if_value = value}};
}

LockHolder::LockHolder(Loop& loop, Nodes& nodes, Calls& calls, Listener& listener, LockClaim claim,
                       const Terms& terms)
    : loop_(loop),
      nodes_(nodes),
      calls_(calls),
      listener_(listener),
      claim_(std::move(claim)),
      terms_(terms),
      wait_until_(terms.wait ? std::optional(steady_now() + *terms.wait) : std::nullopt),
      renewal_(loop, calls, listener,
               {set_request({.if_value = claim_.value}), Code::condition_failed,
                lock_ttl(terms.ttl_ms), terms.renewal_timeout}),
      next_(loop),
      limit_(loop) {}

Body LockHolder::set_request(const client::Condition& condition) const {
    return client::Set{
        .key = claim_.key, .value = claim_.value, .condition = condition, .ttl_ms = terms_.ttl_ms};
}

void LockHolder::take() {
    limit_.stop();
    watch_.reset();
    Body body = set_request({.if_revision = 0});
    listener_.on_request(body);
    // The call may outlive the holder, so it owns the record of its attempts.
    const auto last = std::make_shared<Attempt>();
    Request request(Request::Kind::write, std::move(body), terms_.timeout);
    request.last = last.get();
    calls_.start(std::move(request),
                 while_alive(alive_, [this, last, sent = steady_now()](Outcome<Reply>&& reply) {
                     listener_.on_outcome(reply, *last);
                     on_tried(reply, sent);
                 }));
}

void LockHolder::on_tried(const Outcome<Reply>& reply, Moment sent) {
    if (!reply && reply.failure().code == Code::condition_failed)
        return wait_for(reply.failure().reply[Field::revision].number());
    if (!reply) return listener_.on_not_taken(reply.failure());
    if (renewal_.begin(sent)) return listener_.on_taken(reply.value()[Field::revision].number());
    listener_.on_not_taken(
        {Code::lock_lost, "taking " + claim_.key + " took longer than it lasts: raise its ttl"});
}

void LockHolder::wait_for(std::uint64_t revision) {
    const auto give_up = [this] {
        next_.stop();
        watch_.reset();
        listener_.on_not_taken({Code::lock_held, claim_.key + " has another holder"});
    };
    if (wait_until_ && steady_now() >= *wait_until_) return give_up();
    if (wait_until_) limit_.start_at(*wait_until_, give_up);
    Body request = client::Watch{.key = claim_.key, .progress_ms = 1'000, .keepalive_ms = 5'000};
    request.add(Field::timeout_ms, 2'000U);
    watch_.emplace(loop_, nodes_, static_cast<Watch::Listener&>(*this), std::move(request),
                   WatchPlace{revision + 1}, terms_.timeout.time);
    watch_->resume();
}

void LockHolder::take_after(Duration delay) {
    next_.start(delay, [this] { take(); });
}

void LockHolder::on_change(const Reply& change) {
    if (change[Field::event].text() != "set") take_after({});
}

// If the changes are no longer available, the next attempt shows whether the lock is free.
void LockHolder::on_end(const Failure& failure) {
    if (failure.code == Code::compacted || failure.code == Code::bad_revision)
        return take_after(kTakeAgainAfter);
    next_.stop();
    limit_.stop();
    Failure ended = failure;
    ended.executed = Executed::no;
    listener_.on_not_taken(ended);
}

}  // namespace raftbus::v1::detail
