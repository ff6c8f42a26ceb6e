// SPDX-License-Identifier: MPL-2.0
#include "etcd/translator/translator.hpp"

#include "etcd/translator/exchange.hpp"
#include "etcd/translator/failures.hpp"
#include "etcd/translator/methods.hpp"

namespace raftbus::etcd {
namespace {

using namespace std::chrono_literals;

// The status is refreshed at the first age, and calls wait for a new one from the second age on.
constexpr Duration kRefreshStatusAfter = 500ms, kStatusUsableFor = 2s;
// A call that requires a leader ends after three election timeouts without one, or this time.
constexpr Duration kLeaderlessMin = 1500ms;

}  // namespace

Translator::Translator(LocalSender& gateway, TranslatorOptions options, Moment now)
    : options_(std::move(options)),
      budget_(options_.memory_bytes),
      native_(gateway, budget_),
      view_(native_,
            [this](const ValueView& status) {
                quota_.take(status);
                on_status(status);
            }),
      lists_(budget_),
      now_(now) {}

std::shared_ptr<Exchange> Translator::begin(Call call, Responder& responder) {
    if (!call.token.empty() && options_.secrets != nullptr) {
        const auto connection = auth::read_client_credential(call.route.credential).value();
        call.route.credential = auth::client_credential(
            connection.common_name, options_.secrets->check_token(call.token, now_));
    }
    auto exchange = std::make_shared<Exchange>(*this, std::move(call), responder);
    const Duration age = view_.age(now_);
    const bool waits = age >= kStatusUsableFor || phase_ == Phase::starting || !view_.able() ||
                       (exchange->call().needs_leader && view_.leaderless_for());
    if (waits || age >= kRefreshStatusAfter) view_.refresh();
    if (waits)
        waiting_.push_back(exchange);
    else
        start_or_refuse(*exchange);
    return exchange;
}

// A gRPC client may send a call before it has read that it should leave. A client of JSON is not
// told in advance, so its call must fail.
void Translator::start_or_refuse(Exchange& exchange) {
    const Call& call = exchange.call();
    const bool in_time = view_.able() && call.format == Format::protobuf && !call.method->streams();
    if (call.method->purpose == Purpose::service && !serves() && !in_time)
        exchange.refuse(server_stopped());
    else if (call.needs_leader && view_.leaderless_for())
        exchange.finish(no_leader());
    else
        exchange.start();
}

void Translator::start_waiting() {
    for (const std::weak_ptr<Exchange>& waiting : std::exchange(waiting_, {})) {
        const std::shared_ptr<Exchange> exchange = waiting.lock();
        if (!exchange || !exchange->open()) continue;
        if (exchange->is_overdue())
            exchange->finish(deadline_exceeded());
        else if (phase_ == Phase::starting && view_.able() &&
                 exchange->call().method->purpose == Purpose::service)
            waiting_.push_back(waiting);
        else
            start_or_refuse(*exchange);
    }
}

void Translator::advance(Moment now) {
    now_ = now;
    native_.end_turn();
    while (!timers_.empty() && timers_.begin()->first <= now_)
        timers_.extract(timers_.begin()).mapped()();
    lists_.admit_due(now_);
    meters_.memory_bytes.store(budget_.used(), std::memory_order_relaxed);
}

std::optional<Moment> Translator::next_due() const {
    if (lists_.due()) return now_;
    return timers_.empty() ? std::nullopt : std::optional(timers_.begin()->first);
}

// ---- the serving state

void Translator::enter(Phase phase) {
    if (phase_ == Phase::stopping) return;
    const bool served = serves();
    phase_ = phase;
    on_state_changed(served);
}

void Translator::on_status(const ValueView& status) {
    const bool served = serves();
    if (succeeded(status)) view_.take(status, now_);
    on_state_changed(served);
}

void Translator::on_state_changed(bool served) {
    meters_.ready = phase_ == Phase::running && serves();
    if (served && !serves()) {
        for (Peer* const peer : peers_) peer->on_service_ended();
        check_supervised();
        check_later();
    }
    start_waiting();
}

void Translator::attach(Peer& peer) {
    peers_.insert(&peer);
    meters_.connections = peers_.size();
    check_later();
}

void Translator::detach(Peer& peer) {
    peers_.erase(&peer);
    meters_.connections = peers_.size();
}

// ---- calls that wait

void Translator::supervise(const std::shared_ptr<Exchange>& exchange) {
    supervised_.push_back(exchange);
    end_at_deadline(exchange);
    if (!serves()) run_at(now_, [this] { check_supervised(); });
    check_later();
}

// A timer is set only shortly before the deadline, because it cannot be removed.
void Translator::end_at_deadline(const std::shared_ptr<Exchange>& exchange) {
    const std::optional<Moment> deadline = exchange->deadline();
    if (deadline && *deadline - now_ <= kRefreshStatusAfter)
        exchange->run_after(*deadline - now_,
                            [call = exchange.get()] { call->finish(deadline_exceeded()); });
}

// A port without clients stays asleep for as long as it serves.
void Translator::check_later() {
    if (std::exchange(check_due_, true)) return;
    run_at(now_ + kRefreshStatusAfter, [this] {
        check_due_ = false;
        blocks_.tick();
        if (peers_.empty()) blocks_.clear();
        check_supervised();
        if (supervised_.empty() && peers_.empty() && serves()) return;
        view_.refresh();
        check_later();
    });
}

void Translator::check_supervised() {
    const bool lost_leader =
        view_.leaderless_for() >= std::max(kLeaderlessMin, 3 * options_.election_timeout);
    for (const std::weak_ptr<Exchange>& supervised : std::exchange(supervised_, {})) {
        const std::shared_ptr<Exchange> exchange = supervised.lock();
        if (!exchange) continue;
        if (!serves()) exchange->finish(server_stopped());
        if (lost_leader && exchange->call().needs_leader) exchange->finish(no_leader());
        if (!exchange->open()) continue;
        end_at_deadline(exchange);
        supervised_.push_back(supervised);
    }
}

}  // namespace raftbus::etcd
