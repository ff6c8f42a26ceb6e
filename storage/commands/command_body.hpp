// SPDX-License-Identifier: MPL-2.0
// command_body: a batch's body as the commands that its header counts, whatever its bytes are.
//
// Owns: what becomes of bytes that are not a command. Gateways make bodies and checksums guard
// them, but a peer may send anything, and the log of an older release may hold it: a command that
// cannot be read takes its index and does nothing, on every node alike. Must not know: what
// commands do.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "messages/raft/batch.hpp"
#include "storage/commands/command.hpp"

namespace raftbus {

// True if the body is `count` commands, at least one, that can be read and carried out, and nothing
// else.
bool holds_commands(std::string_view body, std::uint32_t count);

// False if a command carries a checksum that is not its value's.
bool values_match_their_checksums(std::string_view body);

// Whether the command is essential, so that a log that is nearly full still takes it: it only reads
// or deletes, renews leases, opens a session (which a client needs to delete), or is an operator's.
bool may_use_last_room(const Command& command);
// The same for all commands of a body.
bool all_may_use_last_room(std::string_view body);

inline constexpr BodyPolicy kCommandPolicy{holds_commands, values_match_their_checksums,
                                           all_may_use_last_room};

// Walks over the commands of a body. Call next() no more often than the header counts commands.
class CommandBody {
public:
    explicit CommandBody(std::string_view body) : reader_(body) {}
    // Nullopt: the next command cannot be read. It is not known then where it ends, so none after
    // it can be read either, unless only the steps of a transaction made no sense.
    std::optional<Command> next();
    // Like next(), but does not parse a transaction. Use it before commands::decode(), which does.
    std::optional<Command> next_without_steps();
    bool done() const { return reader_.done(); }

private:
    CommandReader reader_;
    bool broken_ = false;
};

}  // namespace raftbus
