// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/apply/transaction_plan.hpp"

#include <charconv>

#include "messages/raft/versions.hpp"

namespace raftbus {
namespace {

constexpr std::size_t kNumberBytesMax = 20;            // "-9223372036854775808"
constexpr std::uint64_t kAppendedBytesMax = 15 << 20;  // no gateway allows more
constexpr std::uint64_t kScanItemBytes = 32;  // Each item of a whole scan counts this much more.

std::string digits_of(std::string_view value) {
    return std::string(value.size() <= kNumberBytesMax ? value : "");
}

std::string concatenated(std::string_view head, std::string_view tail) {
    std::string value;
    value.reserve(head.size() + tail.size());
    value.append(head).append(tail);
    return value;
}

// The decimal number `value`, or 0 without one, plus `by`. Nullopt if either does not fit into 64
// bits with a sign, or `value` is no such number.
std::optional<std::string> incremented(std::optional<std::string_view> value, std::int64_t by) {
    std::int64_t number = 0;
    if (value) {
        const char* const end = value->data() + value->size();
        const auto [stop, error] = std::from_chars(value->data(), end, number);
        if (error != std::errc() || stop != end) return std::nullopt;
    }
    if (__builtin_add_overflow(number, by, &number)) return std::nullopt;
    return std::to_string(number);
}

}  // namespace

WalkBudget::WalkBudget(const KvParts& parts)
    : limit_(parts.old.unbounded_transactions ? UINT64_MAX : parts.limits.walked_keys_max) {}

std::optional<Obstructed> WalkBudget::obstacle() const {
    if (sum_ - largest_ <= limit_) return std::nullopt;
    return Obstructed{Obstacle::too_much_walked, limit_, sum_ - largest_};
}

TransactionPlan::TransactionPlan(std::span<const TransactionStep> steps, KeyWriter& keys,
                                 std::uint64_t bytes_max, const WalkBudget& walked)
    : steps_(steps),
      keys_(keys),
      bytes_max_(bytes_max),
      planned_(steps),
      quotas_(keys.parts.quotas),
      walked_(walked),
      measures_(walked.limited() &&
                std::ranges::count(steps, StepKind::count, &TransactionStep::kind) + walked.used() >
                    1) {}

bool TransactionPlan::go_on(Work& work) {
    while (planned_.size() < steps_.size() && !obstacle_ && bytes_ <= bytes_max_)
        if (!work.left() || !plan(steps_[planned_.size()], work)) return false;
    if (!obstacle_) obstacle_ = keys_.parts.quotas.obstacle(quotas_);
    return true;
}

// False: not done yet.
bool TransactionPlan::plan(const TransactionStep& step, Work& work) {
    const KvParts& parts = keys_.parts;
    if (step.kind == StepKind::count && measures_ && !measure(step, work)) return false;
    if (step.whole && !measure_whole(step, work)) return false;
    if (step.lease && !parts.leases.alive(step.lease, parts.progress.clock))
        obstacle_ = lease_is_gone(step.lease);
    const bool returns = step.kind == StepKind::get || step.previous;
    const bool counts = !step.reads() && !step.on_range() && quotas_.cover(step.key);
    std::optional<Held> held = Held();
    const bool needs_key = step.existing || (step.keep_ttl && !parts.old.keep_ttl_creates);
    if (returns || counts || needs_key || step.action() == StepAction::update)
        held = before(step, work);
    if (!held) return false;
    if (needs_key && !held->size && (!obstacle_ || parts.old.reports_key_before_lease))
        obstacle_ = {.by = Obstacle::key_not_found, .subject = Obstructed::subject_of(step.key)};
    if (returns) bytes_ += held->size.value_or(0);
    Held written = after(step, *held);
    if (counts) quotas_.count(step.key, held->size, written.size);
    count_written(written.size.value_or(0));
    planned_.add(std::move(written));
    return true;
}

// Counts the keys in the step's range as they are before the transaction. False: not done yet.
bool TransactionPlan::measure(const TransactionStep& step, Work& work) {
    if (!walk_) walk_.emplace(KeyInterval::of(step.key, step.end));
    while (!walk_->done()) {
        const std::optional<ScanAnswer> part = walk_->next(keys_.target, work);
        if (!part) return false;
        walk_keys_ += part->items.size();
    }
    walk_.reset();
    walked_.add(std::exchange(walk_keys_, 0));
    obstacle_ = walked_.obstacle();
    return true;
}

// Adds an upper bound of what the scan returns: the range before the transaction, and what earlier
// steps write into it. False: not done yet.
bool TransactionPlan::measure_whole(const TransactionStep& step, Work& work) {
    const KeyInterval range = KeyInterval::of(step.key, step.end);
    if (!unmeasured_) unmeasured_ = range;
    if (!measure_stored(step, work)) return false;
    unmeasured_.reset();
    walk_keys_ = 0;
    const PlannedWrites::Totals written = planned_.totals_in(range, work);
    bytes_ += written.writes * kScanItemBytes + written.key_bytes;
    if (!step.keys_only) bytes_ += written.value_bytes;
    // How far the walk has gone beyond the limit depends on the turns.
    if (bytes_ > bytes_max_) bytes_ = bytes_max_ + 1;
    return true;
}

// Adds the stored keys of `unmeasured_`. With a limit, only the first keys that no earlier step
// deletes count. False: not done yet.
bool TransactionPlan::measure_stored(const TransactionStep& step, Work& work) {
    const std::uint64_t limit = step.up_to_limit ? step.limit : UINT64_MAX;
    const bool reverse = step.up_to_limit && step.reverse;
    KeyInterval& rest = unmeasured_.value();
    while (walk_keys_ < limit && bytes_ <= bytes_max_) {
        const KeyInterval keys =
            step.up_to_limit ? planned_.spared_part(rest, reverse, work) : rest;
        if (!keys.contains(keys.start)) break;
        const std::optional<ScanAnswer> part =
            RangeWalk(keys, reverse).next(keys_.target, work, limit - walk_keys_);
        if (!part) return false;
        walk_keys_ += part->items.size();
        if (!step.keys_only) bytes_ += part->bytes_read;
        for (const Item& item : part->items)
            bytes_ += kScanItemBytes + (step.keys_only ? item.key.size() : 0);
        if (part->items.empty()) planned_.note_empty(keys);

        if (reverse)
            rest.end = part->more ? part->items.back().key.view() : keys.start;
        else if (part->more)
            rest.start = successor(part->items.back().key.view());
        else if (keys.end)
            rest.start = *keys.end;
        else
            break;
    }
    return true;
}

void TransactionPlan::count_written(std::uint64_t bytes) {
    const std::uint64_t limit = keys_.parts.limits.written_bytes_max;
    written_bytes_ += bytes;
    if (!obstacle_ && written_bytes_ > limit && !keys_.parts.old.unbounded_transactions)
        obstacle_ = {Obstacle::too_much_written, limit, written_bytes_};
}

// What an earlier step has put there, or what is stored now. Nullopt: that has not come yet.
std::optional<TransactionPlan::Held> TransactionPlan::before(const TransactionStep& step,
                                                             Work& work) {
    if (std::optional<Held> planned = planned_.find(step.key, work)) return planned;
    std::optional<KvFound> found = keys_.target.find(step.key);
    work.spend_find(found ? found->value.size() : 0);
    if (!found) return Held();
    if (found->unread && found->size() <= kNumberBytesMax) {
        if (!keys_.target.fetch(step.key)) return std::nullopt;
        found = keys_.target.find(step.key);
    }
    return Held{found->size(), digits_of(found->value)};
}

TransactionPlan::Held TransactionPlan::after(const TransactionStep& step, const Held& before) {
    const auto obstruct = [&](Obstacle by, std::uint64_t limit = 0, std::uint64_t wanted = 0) {
        obstacle_ = {by, limit, wanted, Obstructed::subject_of(step.key)};
    };
    switch (step.kind) {
        case StepKind::set:
            return {step.value.size(), digits_of(step.value)};
        case StepKind::touch:
            return before;
        case StepKind::increment: {
            const std::string_view number = before.size ? std::string_view(before.digits) : "0";
            if (const auto sum = incremented(number, step.by)) return {sum->size(), *sum};
            obstruct(incremented(number, 0) ? Obstacle::number_overflow : Obstacle::not_a_number);
            break;
        }
        case StepKind::append: {
            const std::uint64_t size = before.size.value_or(0) + step.value.size();
            const std::uint64_t most = std::min(step.limit, kAppendedBytesMax);
            if (size > most) obstruct(Obstacle::value_too_large, most, size);
            return {size, size <= kNumberBytesMax ? updated_value(step, before.digits) : ""};
        }
        case StepKind::erase:
        case StepKind::erase_range:
        case StepKind::get:
        case StepKind::scan:
        case StepKind::count:
        case StepKind::nested:
            break;
    }
    return {};
}

std::string updated_value(const TransactionStep& step, std::optional<std::string_view> old) {
    switch (step.kind) {
        case StepKind::increment:
            return incremented(old, step.by).value();
        case StepKind::append:
            return concatenated(old.value_or(""), step.value);
        case StepKind::touch:
            return std::string(old.value());
        case StepKind::set:
        case StepKind::erase:
        case StepKind::erase_range:
        case StepKind::get:
        case StepKind::scan:
        case StepKind::count:
        case StepKind::nested:
            break;
    }
    CHECK(false, "the step is not an update");
    return {};
}

}  // namespace raftbus
