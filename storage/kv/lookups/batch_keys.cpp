// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/lookups/batch_keys.hpp"

#include <string>

#include "storage/commands/command.hpp"
#include "storage/commands/transaction.hpp"

namespace raftbus {
namespace {

bool old_value_is_tracked(std::string_view key, const KvParts& parts) {
    return parts.looks_up(key);
}

void each_key_of_step(const TransactionStep& step, std::uint64_t revision, const KvParts& parts,
                      UseKey use) {
    if (!step.on_key()) return;
    const std::string numbered = step.sequence ? sequence_key(step.key, revision) : std::string();
    const std::string_view key = step.sequence ? numbered : step.key;
    const bool blind =
        step.action() == StepAction::set && !step.previous && !step.keep_ttl && !step.existing;
    if (!blind || old_value_is_tracked(key, parts)) use(key);
}

void each_key_of_transaction(std::string_view bytes, std::uint64_t revision, const KvParts& parts,
                             UseKey use) {
    const Result<Transaction> transaction = read_transaction(bytes);
    if (!transaction) return;
    for (const TransactionCondition& condition : transaction->conditions)
        if (condition.on_key()) use(condition.key);
    // A guarded update names one key in its condition and in both branches.
    const auto use_unless_tested = [&](std::string_view key) {
        const auto& conditions = transaction->conditions;
        if (conditions.empty() || !conditions[0].on_key() || conditions[0].key != key) use(key);
    };
    for (const auto* branch : {&transaction->then, &transaction->otherwise})
        for (const TransactionStep& step : *branch)
            each_key_of_step(step, revision, parts, use_unless_tested);
}

}  // namespace

void each_key_looked_up(const Batch& batch, const KvParts& parts, UseKey use) {
    if (batch.header.kind != BatchKind::commands) return;
    CommandReader reader(batch.body.view());
    const bool tracks_keys =
        parts.key_versions || parts.history.records_any() || !parts.quotas.all().empty();
    for (std::uint64_t i = 0;; ++i) {
        if (!tracks_keys) i += reader.skip_plain_sets();
        if (i >= batch.header.count || reader.done()) return;
        const Result<Command> next = reader.next();
        if (!next) return;
        const Command& command = *next;
        if (command.kind == CommandKind::set) {
            if (command.if_revision || command.if_value || old_value_is_tracked(command.key, parts))
                use(command.key);
        } else if (command.kind == CommandKind::erase) {
            use(command.key);
        } else if (command.kind == CommandKind::transaction) {
            each_key_of_transaction(command.value, (batch.header.first + i).value, parts, use);
        }
    }
}

}  // namespace raftbus
