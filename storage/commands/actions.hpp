// SPDX-License-Identifier: MPL-2.0
// actions: what a command asks for, as one of several named types.
//
// Owns: the bytes of a command's value, whose grammar is at the top of command.hpp. Must not know:
// how an action is executed.
#pragma once

#include <variant>

#include "messages/auth/keyring.hpp"
#include "storage/commands/command.hpp"
#include "storage/commands/machine_piece.hpp"
#include "storage/commands/transaction.hpp"

namespace raftbus::commands {

// The fields of Command describe these five actions completely.
struct NoOp {};
struct SetKey {};
struct EraseKey {};
struct OpenSession {};
struct ApplyToMachine {};

struct GrantLease {
    std::uint64_t ttl_ms = 0;
    std::uint64_t session_life_ms = 0;  // Unless it is 0, a session with the lease's id opens too.
};
struct GrantChosenLease {
    std::uint64_t id = 0, ttl_ms = 0;
};
// Creates the lease of a backup, or sets its times again.
struct RestoreLease {
    std::uint64_t id = 0, ttl_ms = 0, left_ms = 0;
    std::uint64_t owner = 0;  // A place in the keyring; 0: the command's author.
};
struct RenewLeases {
    std::vector<std::uint64_t> ids;
};
struct RevokeLease {
    std::uint64_t id = 0;
};

struct SetQuota {
    std::string_view prefix;
    std::uint64_t keys_max = 0, bytes_max = 0;  // 0: no limit; both: the quota is removed
};
struct SetBackendQuota {
    std::uint64_t bytes_max = 0;
    NodeId node;  // The member for which a resulting alarm is listed.
};
struct RaiseAlarm {
    NodeId node;
};
struct DisarmAlarms {};

struct ChangeSetting {
    std::string_view name;
    std::optional<std::uint64_t> value;  // Nullopt removes the setting.
};
struct CompactHistory {
    std::uint64_t floor = 0;
};
struct AnnounceMachine {
    NodeId node;
    std::uint32_t version = 0;  // The version of the user's machine in that node's program.
};

// Its views point into the command.
using Action = std::variant<NoOp, SetKey, EraseKey, OpenSession, Transaction, auth::KeyChange,
                            GrantLease, GrantChosenLease, RestoreLease, RenewLeases, RevokeLease,
                            SetQuota, SetBackendQuota, RaiseAlarm, DisarmAlarms, ChangeSetting,
                            CompactHistory, ApplyToMachine, AnnounceMachine, MachinePiece>;

// Returns nullopt if the value does not follow the grammar. Of the commands that a CommandReader
// returns, only a transaction or a change of the keyring can fail here.
std::optional<Action> decode(const Command& command);

// Each function replaces `bytes`, and returns a command that points into them and into the action.
// The command is not validated, and has no session, author or trace context.
Command encode(const Transaction& transaction, std::string& bytes);
Command encode(const GrantLease& lease, std::string& bytes);
Command encode(const GrantChosenLease& lease, std::string& bytes);
Command encode(const RestoreLease& lease, std::string& bytes);
Command encode(const RenewLeases& leases, std::string& bytes);
Command encode(const RevokeLease& lease, std::string& bytes);
Command encode(const SetQuota& quota, std::string& bytes);
Command encode(const SetBackendQuota& quota, std::string& bytes);
Command encode(const RaiseAlarm& alarm, std::string& bytes);
Command encode(const DisarmAlarms&, std::string& bytes);
Command encode(const ChangeSetting& setting, std::string& bytes);
Command encode(const CompactHistory& compact, std::string& bytes);
Command encode(const AnnounceMachine& machine, std::string& bytes);
Command encode(const MachinePiece& piece, std::string& bytes);

}  // namespace raftbus::commands
