// SPDX-License-Identifier: MPL-2.0
#include "storage/commands/command_body.hpp"

#include <algorithm>

#include "base/crc32c.hpp"
#include "storage/commands/actions.hpp"

namespace raftbus {
namespace {

[[gnu::noinline]] bool can_be_set(const Command& command) {
    const auto setting = std::get<commands::ChangeSetting>(commands::decode(command).value());
    const Tunable* tunable = find_tunable(setting.name);
    return tunable && (!setting.value || tunable->admits(*setting.value));
}

bool stores_nothing(const Transaction& transaction) {
    const auto harmless = [](const TransactionStep& step) {
        return step.reads() || step.kind == StepKind::erase || step.kind == StepKind::erase_range;
    };
    return std::ranges::all_of(transaction.then, harmless) &&
           std::ranges::all_of(transaction.otherwise, harmless);
}

}  // namespace

std::optional<Command> CommandBody::next() {
    std::optional<Command> command = next_without_steps();
    if (command && command->kind == CommandKind::transaction && !read_transaction(command->value))
        command.reset();
    return command;
}

std::optional<Command> CommandBody::next_without_steps() {
    if (broken_) return std::nullopt;
    const Result<Command> command = reader_.next();
    if (!command) {
        broken_ = true;
        return std::nullopt;
    }
    if (command->kind == CommandKind::keys && !auth::decode_change(command->value))
        return std::nullopt;
    if (command->kind == CommandKind::setting && !can_be_set(*command)) return std::nullopt;
    return *command;
}

bool holds_commands(std::string_view body, std::uint32_t count) {
    if (count == 0 || count > body.size()) return false;
    CommandBody commands(body);
    for (std::uint32_t i = 0; i < count; ++i)
        if (!commands.next()) return false;
    return commands.done();
}

bool may_use_last_room(const Command& command) {
    switch (command.kind) {
        case CommandKind::erase:
        case CommandKind::revoke:
        case CommandKind::renew:
        case CommandKind::session:
        case CommandKind::keys:
        case CommandKind::quota:
        case CommandKind::setting:
        case CommandKind::compact:
            return true;
        case CommandKind::transaction: {
            const Result<Transaction> transaction = read_transaction(command.value);
            return transaction && stores_nothing(*transaction);
        }
        case CommandKind::set:
        case CommandKind::no_op:
        case CommandKind::lease:
        case CommandKind::apply:
        case CommandKind::announce:
        case CommandKind::load:
            break;
    }
    return false;
}

bool all_may_use_last_room(std::string_view body) {
    for (CommandReader reader(body); !reader.done();)
        if (const Result<Command> command = reader.next(); !command || !may_use_last_room(*command))
            return false;
    return true;
}

bool values_match_their_checksums(std::string_view body) {
    if (body.size() < kSummedOnceFrom) return true;
    for (CommandReader reader(body); !reader.done();) {
        const Result<Command> command = reader.next();
        if (!command) break;
        if (command->value_crc && *command->value_crc != crc32c(command->value)) return false;
    }
    return true;
}

}  // namespace raftbus
