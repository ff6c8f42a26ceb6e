// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/deletion/conflicts.hpp"

#include <algorithm>

#include "storage/kv/deletion/range_deletion.hpp"

namespace raftbus {

Conflicts::Conflicts(const KeyInterval& range, const Command& deletion, const KvParts& parts)
    : parts_(parts), affected_{range}, session_(deletion.session), seq_(deletion.seq) {
    for (const Quota& quota : parts.quotas.all())
        if (const auto keys = KeyInterval::of_prefix(quota.prefix.view()); keys.overlaps(range))
            affected_.push_back(keys);
}

bool Conflicts::is_retry(const Command& command) const {
    return has_number_of_deletion(command) && RangeDeletion::executes(command, parts_);
}

bool Conflicts::with_key(std::string_view key) const {
    return std::ranges::any_of(affected_, [&](const auto& keys) { return keys.contains(key); });
}

bool Conflicts::with_keys(const KeyInterval& keys) const {
    return std::ranges::any_of(affected_, [&](const auto& other) { return other.overlaps(keys); });
}

bool Conflicts::with_lease(std::uint64_t id) const {
    const Leases::Lease* lease = parts_.leases.find(id);
    return lease && std::ranges::any_of(affected_, [&](const KeyInterval& keys) {
               const auto first = lease->keys.lower_bound(keys.start);
               return first != lease->keys.end() && keys.contains(*first);
           });
}

bool Conflicts::with_due_leases(Work& work) const {
    // Beyond this number of leases, waiting for the deletion is cheaper than looking at them all.
    constexpr std::size_t kLeasesMax = 1'000;
    Leases::Deadline after;
    for (std::size_t seen = 0; seen < kLeasesMax; ++seen, work.spend(Work::kItem)) {
        const auto next = parts_.leases.next(after);
        if (!next || next->first > parts_.progress.clock) return false;
        if (with_lease(next->second)) return true;
        after = *next;
    }
    return true;
}

bool Conflicts::with_transaction(std::string_view bytes) const {
    const Transaction transaction = read_transaction(bytes).value();
    const auto on_condition = [&](const TransactionCondition& condition) {
        if (condition.lease) return false;
        if (condition.on_range())
            return with_keys(KeyInterval::of(condition.key, condition.comparison->end));
        return condition.on_key() ? with_key(condition.key)
                                  : with_keys(KeyInterval::of_prefix(condition.key));
    };
    const auto on_step = [&](const TransactionStep& step) {
        if (step.kind == StepKind::nested) return false;
        if (step.on_range()) return with_keys(KeyInterval::of(step.key, step.end));
        return step.sequence ? with_keys(KeyInterval::of_prefix(step.key)) : with_key(step.key);
    };
    return std::ranges::any_of(transaction.conditions, on_condition) ||
           std::ranges::any_of(transaction.then, on_step) ||
           std::ranges::any_of(transaction.otherwise, on_step);
}

bool Conflicts::with_command(const Command& command) const {
    if (has_number_of_deletion(command)) return !is_retry(command);
    switch (command.kind) {
        case CommandKind::no_op:
        case CommandKind::session:
        case CommandKind::lease:
        case CommandKind::renew:
        case CommandKind::keys:
            return false;
        case CommandKind::set:
        case CommandKind::erase:
            return with_key(command.key);
        case CommandKind::transaction:
            return with_transaction(command.value);
        case CommandKind::revoke:
            return with_lease(unpack_numbers(command.value).value().at(0));
        case CommandKind::quota:
        case CommandKind::setting:
        case CommandKind::compact:
            break;
    }
    return true;
}

}  // namespace raftbus
