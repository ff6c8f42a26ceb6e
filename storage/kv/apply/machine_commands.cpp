// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/apply/machine_commands.hpp"

#include "base/crc32c.hpp"
#include "messages/protocol/replies.hpp"
#include "storage/kv/apply/long_deletion.hpp"
#include "storage/kv/metadata/parts.hpp"

namespace raftbus {
namespace {

// Stores the events of one call as keys, over as many turns as that needs, and then returns the
// call's outcome. The machine has already changed, so no quota can refuse an event.
class MachineExecution final : public CommandExecution {
public:
    // With `audited`, the audit receives a record of the command after those of its events.
    MachineExecution(KeyWriter& keys, CommandOutcome outcome, std::vector<MachineEvent> events = {},
                     bool audited = false)
        : keys_(keys),
          outcome_(std::move(outcome)),
          events_(std::move(events)),
          audited_(audited) {}

    std::optional<CommandOutcome> go_on(Work& work) override {
        for (; stored_ < events_.size(); ++stored_)
            if (!work.left() || !store(events_[stored_], work)) return std::nullopt;
        if (audited_) keys_.tell_audited_command();
        return std::move(outcome_);
    }

private:
    // Returns false if the event has to wait for a later turn.
    bool store(const MachineEvent& event, Work& work) {
        KvParts& parts = keys_.parts;
        const std::string key = std::string(MachineEvent::kKeyPrefix) + event.topic;
        const Command set{.kind = CommandKind::set, .key = key, .value = event.value};
        if (parts.deletion && !parts.deletion->make_way_for(set, commands::SetKey{}, work))
            return false;
        if (!keys_.ready(key, work)) return false;
        work.spend(Work::kCommand + event.value.size() / Work::kBytes);
        keys_.set(key, event.value, crc32c(event.value), {});
        // The log does not contain the event, so change_history.cpp reads it from this note.
        std::string both;
        append_sized(both, key);
        both += event.value;
        parts.outcome_notes.add(
            {.index = keys_.revision(), .kind = OutcomeNote::Kind::detail, .key = both});
        return true;
    }

    KeyWriter& keys_;
    CommandOutcome outcome_;
    const std::vector<MachineEvent> events_;
    const bool audited_;
    std::size_t stored_ = 0;  // This many events are stored.
};

MachineReply machine_reply_to(const Command& command, const MachineAction& action, KvParts& parts,
                              std::uint64_t index) {
    const WallTime clock = parts.progress.clock;
    if (const auto* piece = std::get_if<MachinePiece>(&action))
        return parts.machine.restore(*piece, index, clock,
                                     /*checks_replies=*/!parts.old.unchecked_machine_restores);
    const bool acts = !parts.old.no_machine_actions;
    MachineReply reply =
        parts.machine.apply(command.value, index, clock, acts ? command.author.time() : WallTime());
    if (acts) return reply;
    reply.events.clear();
    parts.machine.take_effects();
    return reply;
}

CommandOutcome outcome_of_machine(const MachineReply& reply, const MachineType& type,
                                  std::uint64_t index) {
    if (reply.value.size() > type.reply_bytes_max)
        return Obstructed{Obstacle::reply_too_large, type.reply_bytes_max, reply.value.size()};
    client::TxnReplyWriter writer;
    writer.machine_replied(index, reply.value, reply.rejected);
    return writer.finish();
}

}  // namespace

std::unique_ptr<CommandExecution> execute_on_machine(const Command& command,
                                                     const MachineAction& action, KeyWriter& keys) {
    KvParts& parts = keys.parts;
    MachineState& machine = parts.machine;
    const std::uint64_t index = keys.revision();
    if (!machine.exists()) {
        parts.outcome_notes.add_nothing(index);
        return std::make_unique<MachineExecution>(keys, ConditionFailed{});
    }
    if (const auto* announced = std::get_if<commands::AnnounceMachine>(&action)) {
        machine.announce(announced->node, announced->version);
        machine.follow(parts.progress.configuration);
        return std::make_unique<MachineExecution>(keys, Written{index, false});
    }
    MachineReply reply = machine_reply_to(command, action, parts, index);
    const bool changes = !reply.rejected || !reply.events.empty();
    if (!changes) parts.outcome_notes.add_nothing(index);
    CommandOutcome outcome = outcome_of_machine(reply, machine.type(), index);
    return std::make_unique<MachineExecution>(keys, std::move(outcome), std::move(reply.events),
                                              changes);
}

std::unique_ptr<CommandExecution> wake_machine_if_due(KeyWriter& keys) {
    KvParts& parts = keys.parts;
    if (!parts.machine.exists() || parts.old.no_machine_actions) return nullptr;
    const std::optional<WallTime> time = parts.machine.wake_time();
    if (!time || *time > parts.progress.clock) return nullptr;
    MachineReply reply = parts.machine.wake(keys.revision(), parts.progress.clock,
                                            /*peers_count_calls=*/parts.old.digests_silent_wakes);
    return std::make_unique<MachineExecution>(keys, Written{keys.revision(), false},
                                              std::move(reply.events));
}

}  // namespace raftbus
