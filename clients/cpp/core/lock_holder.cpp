// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/core/lock_holder.hpp"

#include <algorithm>
#include <random>

#include "base/os/this_process.hpp"
#include "messages/protocol/lock_keys.hpp"

namespace raftbus::v1::detail {
namespace {

constexpr Duration kTakeAgainAfter = 100ms;

// The lock of a healthy holder must outlast a failover. Up to a third of the time to live has
// passed when the failover begins, and `raftbus lock` needs the last third to end its command.
std::int64_t default_ttl_ms(Duration failover_wait) {
    return std::max<Duration>(10s, 3 * failover_wait) / 1ms;
}

}  // namespace

LockClaim LockClaim::draw(std::string_view name) {
    std::random_device random;
    const std::uint64_t id = std::uint64_t{random()} << 32 | random();
    return {std::string(client::kLockPrefix).append(name), describe_holder(std::to_string(id))};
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
      next_(loop),
      limit_(loop) {}

Body LockHolder::set_request(const client::Condition& condition) const {
    return client::Set{
        .key = claim_.key, .value = claim_.value, .condition = condition, .ttl_ms = terms_.ttl_ms};
}

Duration LockHolder::ttl() const {
    return std::clamp<std::chrono::milliseconds>(std::chrono::milliseconds(terms_.ttl_ms), 0ms,
                                                 std::chrono::days(365));
}

void LockHolder::ask_for_failover_time() {
    calls_.start({client::Status{}, terms_.timeout},
                 while_alive(alive_, [this](Outcome<Reply>&& status) {
                     if (!status) return listener_.on_not_taken(status.failure());
                     terms_.ttl_ms = default_ttl_ms(failover_wait_of(status->whole()));
                     take_after({});
                 }));
}

void LockHolder::take() {
    if (terms_.ttl_ms == 0 && nodes_.failover_wait() == 0s) return ask_for_failover_time();
    if (terms_.ttl_ms == 0) terms_.ttl_ms = default_ttl_ms(nodes_.failover_wait());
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
    // A restore can bring the key back, although another holder has had the lock since.
    const auto restored = [this, timeline = nodes_.timeline()] {
        return nodes_.timeline() != timeline;
    };
    renewal_.emplace(loop_, calls_, listener_,
                     Renewal::Terms{.request = set_request({.if_value = claim_.value}),
                                    .gone = Code::condition_failed,
                                    .ttl = ttl(),
                                    .timeout = ttl(),
                                    .patience = terms_.renewal_patience,
                                    .superseded = restored});
    if (renewal_->begin(sent)) return listener_.on_taken(reply.value()[Field::revision].number());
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
