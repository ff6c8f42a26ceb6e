// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/apply/conflicts.hpp"

#include "base/overloaded.hpp"

namespace raftbus {

void Conflicts::add(const Command& command, const commands::Action& action) {
    using namespace commands;
    const Overloaded adder{
        [&](SetKey) {
            add_write(command.key, command.value.size());
            add_key(command.key);
        },
        [&](EraseKey) { add_key(command.key); },
        [&](const Transaction& transaction) {
            for (const TransactionCondition& condition : transaction.conditions) add(condition);
            for (const auto* branch : {&transaction.then, &transaction.otherwise})
                for (const TransactionStep& step : *branch) add(step);
        },
        [&](const SetQuota& quota) { add_keys(KeyInterval::of_prefix(quota.prefix)); },
        [&](OneOf<SetBackendQuota, RaiseAlarm, DisarmAlarms> auto) {
            add_keys(KeyInterval::of_prefix(""));
        },
        // A setting may turn the history on or off.
        [&](const ChangeSetting&) { with_range_ = true; },
        [](const OneOf<NoOp, OpenSession, auth::KeyChange, GrantLease, GrantChosenLease,
                       RestoreLease, RenewLeases, RevokeLease, CompactHistory, ApplyToMachine,
                       AnnounceMachine, MachinePiece> auto&) {}};
    std::visit(adder, action);
}

void Conflicts::add(const TransactionCondition& condition) {
    if (condition.lease) return;
    if (condition.on_key()) return add_key(condition.key);
    add_keys(condition.on_range() ? KeyInterval::of(condition.key, condition.comparison->end)
                                  : KeyInterval::of_prefix(condition.key));
}

void Conflicts::add(const TransactionStep& step) {
    // The digits of a sequence number or of an incremented value take at most this many bytes.
    constexpr std::uint64_t kNumberBytes = 20;
    if (step.kind == StepKind::nested) return;
    if (step.on_range()) return add_keys(KeyInterval::of(step.key, step.end));
    if (step.action() == StepAction::set || step.action() == StepAction::update)
        add_write(step.key, step.value.size() + kNumberBytes);
    if (step.sequence) return add_keys(KeyInterval::of_prefix(step.key));
    add_key(step.key);
}

void Conflicts::add_key(std::string_view key) {
    if (range_.contains(key)) keys_.push_back(key);
}

void Conflicts::add_write(std::string_view key, std::uint64_t bytes) {
    if (!quotas_.all().empty()) writes_.emplace_back(key, key.size() + bytes);
}

// The deletion only lowers the counts, so a write that fits now also fits afterwards. A sequence
// number can extend a key into a longer prefix.
bool Conflicts::with_quota() const {
    return std::ranges::any_of(quotas_.all(), [&](const Quota& quota) {
        const std::string_view prefix = quota.prefix.view();
        std::uint64_t keys = 0, bytes = 0;
        for (const auto& [key, growth] : writes_) {
            if (!key.starts_with(prefix) && !prefix.starts_with(key)) continue;
            ++keys;
            bytes += growth;
        }
        const bool tight = (quota.keys_max && quota.keys + keys > quota.keys_max) ||
                           (quota.bytes_max && quota.bytes + bytes > quota.bytes_max);
        return keys > 0 && tight && KeyInterval::of_prefix(prefix).overlaps(range_);
    });
}

}  // namespace raftbus
