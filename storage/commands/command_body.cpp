// SPDX-License-Identifier: MPL-2.0
#include "storage/commands/command_body.hpp"

#include "messages/access/keyring.hpp"
#include "messages/crc32c.hpp"
#include "storage/commands/transaction.hpp"

namespace raftbus {

std::optional<Command> CommandBody::next() {
    if (broken_) return std::nullopt;
    const Result<Command> command = reader_.next();
    if (!command) {
        broken_ = true;
        return std::nullopt;
    }
    const bool steps = command->kind == CommandKind::transaction;
    if (steps && !read_transaction(command->value)) return std::nullopt;
    if (command->kind == CommandKind::keys && !auth::decode_change(command->value))
        return std::nullopt;
    return *command;
}

bool holds_commands(std::string_view body, std::uint32_t count) {
    if (count == 0 || count > body.size()) return false;
    CommandBody commands(body);
    for (std::uint32_t i = 0; i < count; ++i)
        if (!commands.next()) return false;
    return commands.done();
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
