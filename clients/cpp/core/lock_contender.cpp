// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/core/lock_contender.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "clients/cpp/core/renewal.hpp"
#include "messages/protocol/printable.hpp"

namespace raftbus::v1::detail {
namespace {

constexpr Duration kReadAgainAfter = 100ms;
// Among brief holders, a contender without a place in the queue could lose every race.
constexpr int kAdmissionsBeforeQueue = 2;
constexpr std::size_t kObstacleBytesMax = 220;

}  // namespace

LockContender::LockContender(Loop& loop, Nodes& nodes, Calls& calls, Listener& listener,
                             Admitted admitted, const LockClaim& claim, const Terms& terms)
    : loop_(loop),
      nodes_(nodes),
      calls_(calls),
      listener_(listener),
      admitted_(std::move(admitted)),
      claim_(claim),
      terms_(terms),
      next_(loop),
      limit_(loop),
      renewal_(loop) {}

void LockContender::start() {
    CHECK(!may_have_keys());
    view_ = {};
    if (!claim_.mode.is_exclusive()) return take_turn(QueueTurn::Step::admit);
    look_for_queue();
}

// ---- the plain protocol

// The marker alone keeps a plain lock out. This read only prevents it from passing the waiters
// during a handover, so it may be stale.
void LockContender::look_for_queue() {
    read(client::Scan{.keys = client::Prefix{claim_.keys.queue()},
                      .limit = 1,
                      .keys_only = true,
                      .consistency = client::Consistency::local},
         [this](const Outcome<Reply>& reply, Moment) {
             if (!reply) return fail(reply.failure());
             if (!reply.value()[Field::items].list().empty())
                 return next([this] { take_turn(QueueTurn::Step::none); });
             next([this] { set_plain_lock(); });
         });
}

void LockContender::set_plain_lock() {
    const client::Set set{.key = claim_.keys.lock,
                          .value = claim_.identity,
                          .condition = {.if_revision = 0},
                          .ttl_ms = terms_.ttl_ms};
    write(set, /*admits=*/true, [this](const Outcome<Reply>& reply, Moment sent) {
        if (reply) {
            stop();
            return Admitted(admitted_)({reply.value()[Field::revision].number(), sent, {}});
        }
        if (reply.failure().code != Code::condition_failed) return fail(reply.failure());
        next([this] { read_plain_lock(); });
    });
}

void LockContender::read_plain_lock() {
    read(client::Get{.key = claim_.keys.lock}, [this](const Outcome<Reply>& outcome, Moment) {
        if (!outcome) return fail(outcome.failure());
        const Reply& reply = outcome.value();
        if (!reply[Field::found].is_true()) return next([this] { start(); });
        view_ = {.revision = reply[Field::at].number(),
                 .lock_value = std::string(reply[Field::value].text())};
        if (view_.marker()) return next([this] { take_turn(QueueTurn::Step::none); });
        if (!may_wait()) return end_wait();
        await({claim_.keys.lock});
    });
}

// ---- the queue protocol

void LockContender::take_turn(QueueTurn::Step step) {
    const QueueTurn turn{.claim = claim_,
                         .ttl_ms = terms_.ttl_ms,
                         .waiter_key = waiter_key_,
                         .step = step,
                         .expected = view_};
    write(turn.request(), step == QueueTurn::Step::admit,
          [this, turn](const Outcome<Reply>& reply, Moment sent) {
              if (!reply) return fail(reply.failure());
              on_turn(turn, reply.value(), sent);
          });
}

void LockContender::on_turn(const QueueTurn& turn, const Reply& reply, Moment sent) {
    QueueTurn::Result result = turn.result(reply);
    view_ = std::move(result.view);
    waiter_key_ = std::move(result.waiter_key);
    may_hold_ = result.admitted;
    if (result.admitted) {
        Admission admission{view_.revision, sent, {}};
        if (!claim_.mode.is_exclusive()) admission.marker = turn.marker();
        stop();
        return Admitted(admitted_)(admission);
    }
    if (turn.step == QueueTurn::Step::admit) ++failed_admissions_;
    if (turn.step == QueueTurn::Step::join) renew_place_after(sent + terms_.ttl / 3 - steady_now());
    // Without the key, the predecessor that was read may no longer be the last waiter.
    if (!turn.waiter_key.empty() && waiter_key_.empty()) return next([this] { start(); });
    decide();
}

void LockContender::decide() {
    if (limits_disagree(view_, claim_.mode))
        return fail({Code::bad_request, claim_.name() + " is held with " +
                                            view_.marker()->mode.text() +
                                            ", but this client asks for " + claim_.mode.text() +
                                            ": give all its users the same limit"});
    const std::optional<AwaitedDeletions> awaited = awaited_by(claim_, view_);
    const bool has_queue = view_.holders > 0 || !view_.predecessor.empty() || view_.marker();
    const bool lacks_place = waiter_key_.empty() && (has_queue || !claim_.mode.is_exclusive());
    const bool keeps_losing = failed_admissions_ >= kAdmissionsBeforeQueue;
    if (lacks_place && (awaited || keeps_losing) && may_wait())
        return next([this] { take_turn(QueueTurn::Step::join); });
    if (!awaited) return next([this] { take_turn(QueueTurn::Step::admit); });
    if (!may_wait()) return end_wait();
    await(*awaited);
}

// The renewals outlast any outage, because TTLs do not advance without a leader. After a failed
// condition, the next turn finds out whether the key has expired or the admission has deleted it.
void LockContender::renew_place_after(Duration delay) {
    renewal_.start(std::max(delay, terms_.ttl / 30), [this] {
        if (waiter_key_.empty()) return;
        const auto finish = [this, sent = steady_now()](Outcome<Reply>&& reply) {
            if (reply) return renew_place_after(sent + terms_.ttl / 3 - steady_now());
            renew_place_after({});
            if (reply.failure().code == Code::condition_failed && watch_)
                next([this] { resume(); });
        };
        Request request(Request::Kind::renewal,
                        key_renewal(waiter_key_, claim_.queued_value(), terms_.ttl_ms), terms_.ttl);
        request.patience = terms_.renewal_patience;
        calls_.start(std::move(request), while_alive(alive_, finish));
    });
}

// ---- waiting

bool LockContender::may_wait() const {
    return !terms_.wait_until || steady_now() < *terms_.wait_until;
}

void LockContender::await(const AwaitedDeletions& deletions) {
    CHECK(!requesting_ && !watch_ && deletions.count > 0);
    if (terms_.wait_until) limit_.start_at(*terms_.wait_until, [this] { end_wait(); });
    deletions_left_ = deletions.count;
    Body request = client::Watch{.key = deletions.key,
                                 .prefix = deletions.is_prefix,
                                 .progress_ms = 1'000,
                                 .keepalive_ms = 5'000,
                                 .only = WatchOnly::deletes};
    request.add(Field::timeout_ms, 2'000U);
    watch_.emplace(loop_, nodes_, static_cast<Watch::Listener&>(*this), std::move(request),
                   WatchPlace{view_.revision + 1}, terms_.timeout.time);
    watch_->resume();
    listener_.on_waiting();
}

void LockContender::resume() {
    if (waiter_key_.empty()) return start();
    take_turn(QueueTurn::Step::none);
}

void LockContender::on_change(const Reply& /*change*/) {
    if (deletions_left_ > 0 && --deletions_left_ == 0) next([this] { resume(); });
}

// If the changes are no longer available, the next read shows whether the lock is free.
void LockContender::on_end(const Failure& failure) {
    if (failure.code == Code::compacted || failure.code == Code::bad_revision)
        return next([this] { resume(); }, kReadAgainAfter);
    fail(failure);
}

void LockContender::end_wait() {
    fail({Code::lock_held, claim_.name() + " " + client::printable(obstacle(), kObstacleBytesMax)});
}

// ---- requests

void LockContender::read(Body body, Handler handler) {
    begin_request();
    const auto finish = [this, handler = std::move(handler),
                         sent = steady_now()](Outcome<Reply>&& reply) {
        requesting_ = false;
        handler(reply, sent);
    };
    calls_.start({Request::Kind::read, std::move(body), terms_.timeout},
                 while_alive(alive_, finish));
}

void LockContender::write(Body body, bool admits, Handler handler) {
    begin_request();
    listener_.on_request(body);
    may_hold_ = admits;
    // The call may outlive the contender, so it owns the record of its attempts.
    const auto last = std::make_shared<Attempt>();
    const auto finish = [this, last, handler = std::move(handler),
                         sent = steady_now()](Outcome<Reply>&& reply) {
        requesting_ = false;
        if (!reply && reply.failure().executed == Executed::no) may_hold_ = false;
        listener_.on_outcome(reply, *last);
        handler(reply, sent);
    };
    Request request(Request::Kind::write, std::move(body), terms_.timeout);
    request.last = last.get();
    calls_.start(std::move(request), while_alive(alive_, finish));
}

void LockContender::begin_request() {
    CHECK(!requesting_);
    requesting_ = true;
    limit_.stop();
    watch_.reset();
}

// A callback of Calls must not start a call, and one of a watch must not destroy the watch.
void LockContender::next(Action action, Duration delay) {
    next_.start(delay, std::move(action));
}

void LockContender::stop() {
    next_.stop();
    limit_.stop();
    renewal_.stop();
    watch_.reset();
    alive_.reset();
}

void LockContender::fail(Failure failure) {
    if (!may_hold_) failure.executed = Executed::no;
    stop();
    listener_.on_not_taken(failure);
}

}  // namespace raftbus::v1::detail
