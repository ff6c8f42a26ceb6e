// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/core/lock_holder.hpp"

#include <algorithm>

namespace raftbus::v1::detail {
namespace {

// The lock of a healthy holder must outlast a failover. Up to a third of the time to live has
// passed when the failover begins, and `raftbus lock` needs the last third to end its command.
std::int64_t default_ttl_ms(Duration failover_wait) {
    return std::max<Duration>(10s, 3 * failover_wait) / 1ms;
}

}  // namespace

LockHolder::LockHolder(Loop& loop, Nodes& nodes, Calls& calls, Listener& listener, LockClaim claim,
                       const Terms& terms)
    : loop_(loop),
      nodes_(nodes),
      calls_(calls),
      listener_(listener),
      claim_(std::move(claim)),
      terms_(terms),
      wait_until_(terms.wait ? std::optional(steady_now() + *terms.wait) : std::nullopt),
      next_(loop) {}

Duration LockHolder::ttl() const {
    return std::clamp<std::chrono::milliseconds>(std::chrono::milliseconds(terms_.ttl_ms), 0ms,
                                                 std::chrono::days(365));
}

std::optional<Body> LockHolder::withdrawal() const {
    if (!contender_ || !contender_->may_have_keys()) return std::nullopt;
    return claim_.release_request(contender_->waiter_key());
}

void LockHolder::ask_for_failover_time() {
    calls_.start({client::Status{}, terms_.timeout},
                 while_alive(alive_, [this](Outcome<Reply>&& status) {
                     if (!status) return listener_.on_not_taken(status.failure());
                     terms_.ttl_ms = default_ttl_ms(failover_wait_of(status->whole()));
                     next_.start({}, [this] { take(); });
                 }));
}

void LockHolder::take() {
    if (terms_.ttl_ms == 0 && nodes_.failover_wait() == 0s) return ask_for_failover_time();
    if (terms_.ttl_ms == 0) terms_.ttl_ms = default_ttl_ms(nodes_.failover_wait());
    contender_.emplace(
        loop_, nodes_, calls_, listener_,
        [this](const LockContender::Admission& admission) { on_admitted(admission); }, claim_,
        LockContender::Terms{.ttl_ms = static_cast<std::uint64_t>(terms_.ttl_ms),
                             .ttl = ttl(),
                             .wait_until = wait_until_,
                             .timeout = terms_.timeout,
                             .renewal_patience = terms_.renewal_patience});
    contender_->start();
}

void LockHolder::on_admitted(const LockContender::Admission& admission) {
    // A restore can bring the key back, although another holder has had the lock since.
    const auto restored = [this, timeline = nodes_.timeline()] {
        return nodes_.timeline() != timeline;
    };
    Renewal::Terms terms{.request = key_renewal(claim_.held_key(), claim_.held_value(),
                                                static_cast<std::uint64_t>(terms_.ttl_ms)),
                         .gone = Code::condition_failed,
                         .ttl = ttl(),
                         .timeout = ttl(),
                         .patience = terms_.renewal_patience,
                         .superseded = restored};
    if (admission.marker) {
        marker_.emplace(loop_, calls_,
                        MarkerRenewal::Terms{claim_.keys.lock, terms.timeout, terms.patience},
                        *admission.marker);
        terms.prelude = [this](Calls::Finish finish) { marker_->renew(std::move(finish)); };
    }
    renewal_.emplace(loop_, calls_, listener_, std::move(terms));
    if (renewal_->begin(admission.sent)) return listener_.on_taken(admission.token);
    listener_.on_not_taken(
        {Code::lock_lost, "taking " + claim_.name() + " took longer than it lasts: raise its ttl"});
}

}  // namespace raftbus::v1::detail
