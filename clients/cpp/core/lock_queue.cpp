// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/core/lock_queue.hpp"

#include <algorithm>

#include "messages/protocol/key_prefix.hpp"

namespace raftbus::v1::detail {
namespace {

// Returns the end of the range of the waiters that precede the contender.
std::string end_of_predecessors(const QueueTurn& turn) {
    if (!turn.waiter_key.empty()) return turn.waiter_key;
    return client::end_of_prefix(turn.claim.keys.waiters()).value();
}

// A condition can only test that a count equals a number. Such an admission is therefore the `else`
// of a transaction that tests whether the semaphore is full.
bool tests_limit(const QueueTurn& turn) {
    return turn.expected.holders > 0 && turn.claim.mode.kind == LockMode::Kind::limited;
}

void add_admission_conditions(ListWriter conditions, const QueueTurn& turn) {
    using client::Comparison;
    const LockKeys& keys = turn.claim.keys;
    if (turn.expected.lock_value)
        conditions.add(client::TxnCondition{.key = keys.lock, .value = *turn.expected.lock_value});
    else
        conditions.add(client::TxnCondition{.key = keys.lock, .present = false});
    if (!turn.waiter_key.empty())
        conditions.add(client::TxnCondition{.key = turn.waiter_key, .present = true});
    if (turn.expected.holders == 0)
        conditions.add(client::TxnCondition{.key = keys.holders(), .count = 0});
    const std::string end = end_of_predecessors(turn);
    const Comparison is_empty{.target = Comparison::Target::revision, .range = true, .end = end};
    conditions.add(client::TxnCondition{.key = keys.waiters(), .comparison = is_empty});
}

void write_admission(client::TxnWriter txn, const QueueTurn& turn) {
    const LockClaim& claim = turn.claim;
    add_admission_conditions(txn.conditions(), turn);
    ListWriter steps = txn.then();
    if (!turn.waiter_key.empty()) steps.add(client::Delete{.key = turn.waiter_key});
    steps.add(
        client::Set{.key = claim.held_key(), .value = claim.held_value(), .ttl_ms = turn.ttl_ms});
    if (claim.mode.is_exclusive()) return;
    const LockMarker marker = turn.marker();
    steps.add(client::Set{.key = claim.keys.lock, .value = marker.text(), .ttl_ms = marker.ttl_ms});
}

void add_admission(ListWriter steps, const QueueTurn& turn) {
    client::TxnWriter txn(steps.add_map());
    if (!tests_limit(turn)) return write_admission(txn, turn);
    txn.conditions().add(
        client::TxnCondition{.key = turn.claim.keys.holders(), .count = turn.claim.mode.limit});
    write_admission(client::TxnWriter(txn.otherwise().add_map()), turn);
}

}  // namespace

std::string QueueView::obstacle() const {
    const bool is_plain = lock_value && !marker();
    const std::string& contender = is_plain ? *lock_value : first_contender;
    if (contender.empty()) return "has another holder";
    return (is_plain || holders > 0 ? "is held by " : "is awaited by ") + contender;
}

bool limits_disagree(const QueueView& view, LockMode mode) {
    const std::optional<LockMarker> held = view.marker();
    if (view.holders == 0 || !held || mode.is_exclusive() || held->mode == mode) return false;
    const auto is_reader_or_writer = [](LockMode each) {
        return each == LockMode::shared() || each == LockMode::limited(1);
    };
    return !is_reader_or_writer(mode) || !is_reader_or_writer(held->mode);
}

std::optional<AwaitedDeletions> awaited_by(const LockClaim& claim, const QueueView& view) {
    if (!view.predecessor.empty()) return AwaitedDeletions{view.predecessor};
    const std::optional<LockMarker> held = view.marker();
    if (view.holders == 0) {
        if (view.lock_value && !held) return AwaitedDeletions{claim.keys.lock};
        return std::nullopt;
    }
    const std::uint64_t may_stay = held && held->mode == claim.mode ? claim.mode.limit - 1 : 0;
    if (view.holders <= may_stay) return std::nullopt;
    return AwaitedDeletions{claim.keys.holders(), true, view.holders - may_stay};
}

Body QueueTurn::request() const {
    const std::string waiters = claim.keys.waiters();
    Body body;
    ListWriter steps = client::TxnWriter(body.fields()).then();
    steps.add(client::Get{.key = claim.keys.lock});
    steps.add(client::Count{{.keys = client::Prefix{claim.keys.holders()}}});
    steps.add(client::Scan{.keys = client::Range{waiters, end_of_predecessors(*this)},
                           .limit = 1,
                           .keys_only = true,
                           .reverse = true});
    steps.add(client::Scan{.keys = client::Prefix{claim.keys.queue()}, .limit = 1});
    if (!waiter_key.empty()) steps.add(client::Get{.key = waiter_key});
    if (step == Step::join)
        steps.add(client::Set{
            .key = waiters, .value = claim.queued_value(), .ttl_ms = ttl_ms, .sequence = true});
    if (step == Step::admit) add_admission(steps, *this);
    return body;
}

QueueTurn::Result QueueTurn::result(const Reply& reply) const {
    const std::span<const Reply> results = reply[Field::results].list();
    auto unread = results.begin();
    const auto next = [&] { return unread != results.end() ? *unread++ : Reply(); };
    Result result{.view = {.revision = reply[Field::revision].number()}};
    if (const Reply lock = next(); lock[Field::found].is_true())
        result.view.lock_value = lock[Field::value].text();
    result.view.holders = next()[Field::count].number();
    result.view.predecessor = next()[Field::items][0][0].text();
    result.view.first_contender = next()[Field::items][0][1].text();
    const bool has_place = !waiter_key.empty() && next()[Field::found].is_true();
    const Reply of_step = next();
    if (step == Step::admit)
        result.admitted =
            (tests_limit(*this) ? of_step[Field::results][0] : of_step)[Field::succeeded].is_true();
    if (step == Step::join)
        result.waiter_key = of_step[Field::key].text();
    else if (has_place && !result.admitted)
        result.waiter_key = waiter_key;
    return result;
}

LockMarker QueueTurn::marker() const {
    const std::optional<LockMarker> held = expected.marker();
    const std::uint64_t of_others = held && expected.holders > 0 ? held->ttl_ms : 0;
    return {claim.mode, std::max(2 * ttl_ms, of_others)};
}

}  // namespace raftbus::v1::detail
