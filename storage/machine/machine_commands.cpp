// SPDX-License-Identifier: MPL-2.0
#include "storage/machine/machine_commands.hpp"

#include "messages/protocol/replies.hpp"
#include "storage/kv/commands/command.hpp"
#include "storage/kv/commands/key_writer.hpp"
#include "storage/kv/metadata/parts.hpp"

namespace raftbus {

CommandOutcome execute_on_machine(const Command& command, KeyWriter& keys) {
    KvParts& parts = keys.parts;
    MachineState& machine = parts.machine;
    const std::uint64_t index = keys.revision();
    if (!machine.exists()) {
        parts.outcome_notes.add_nothing(index);
        return ConditionFailed{};
    }
    if (command.kind == CommandKind::announce) {
        const std::vector<std::uint64_t> numbers = unpack_numbers(command.value).value();
        machine.announce(NodeId(static_cast<NodeId::rep>(numbers[0])),
                         static_cast<std::uint32_t>(numbers[1]));
        machine.follow(parts.progress.configuration);
        return Written{index, false};
    }
    const MachineReply reply = command.kind == CommandKind::apply
                                   ? machine.apply(command.value, index, parts.progress.clock)
                                   : machine.restore(MachinePiece::decode(command.value).value());
    if (reply.rejected)
        parts.outcome_notes.add_nothing(index);
    else
        keys.tell_audited_command();
    if (const std::uint64_t limit = machine.type().reply_bytes_max; reply.value.size() > limit)
        return Obstructed{Obstacle::reply_too_large, limit, reply.value.size()};
    client::TxnReplyWriter writer;
    writer.machine_replied(index, reply.value, reply.rejected);
    return writer.finish();
}

}  // namespace raftbus
