// SPDX-License-Identifier: MPL-2.0
#include "storage/commands/change_history.hpp"

#include <algorithm>

#include "messages/check.hpp"
#include "storage/commands/command_body.hpp"
#include "storage/commands/transaction.hpp"

namespace raftbus {
namespace {

using Kind = OutcomeNote::Kind;

void tell_transaction(const Command& command, std::uint64_t revision, const OutcomeNote* note,
                      ChangeSink& sink) {
    const Result<Transaction> transaction = read_transaction(command.value);
    CHECK(transaction.ok(), "a body hands out what can be read");
    const bool otherwise = note && note->otherwise;
    const std::vector<std::uint32_t> none;
    const std::vector<std::uint32_t>& missed = note ? note->missed : none;
    std::uint32_t erases = 0;
    for (const TransactionStep& step : otherwise ? transaction->otherwise : transaction->then) {
        if (step.kind == StepKind::set)
            sink.on_change({KeyEvent::set, step.key, step.value, revision, command.traceparent});
        if (step.kind != StepKind::erase) continue;
        if (std::find(missed.begin(), missed.end(), erases++) == missed.end())
            sink.on_change({KeyEvent::erase, step.key, {}, revision, command.traceparent});
    }
}

// `note` tells what came of the command, if it did not simply do what it says; null: it did.
void tell_command(const Command& command, std::uint64_t revision, const OutcomeNote* note,
                  ChangeSink& sink) {
    if (note && note->kind == Kind::nothing) return;
    switch (command.kind) {
        case CommandKind::set:
            return sink.on_change(
                {KeyEvent::set, command.key, command.value, revision, command.traceparent});
        case CommandKind::erase:
            return sink.on_change(
                {KeyEvent::erase, command.key, {}, revision, command.traceparent});
        case CommandKind::transaction:
            return tell_transaction(command, revision, note, sink);
        case CommandKind::no_op:
        case CommandKind::session:
        case CommandKind::keys:
            return;
    }
}

}  // namespace

void tell_changes(const Batch& batch, const OutcomeNotes& outcome_notes, ChangeSink& sink) {
    const BatchHeader& header = batch.header;
    CHECK(header.first >= outcome_notes.first(), "the notes on this batch are complete");
    const std::vector<OutcomeNote> notes = outcome_notes.between(header.first, header.last());
    auto note = notes.begin();
    for (; note != notes.end() && note->kind == Kind::expired; ++note)
        sink.on_change({KeyEvent::expire, note->key, {}, header.first.value});
    if (header.kind != BatchKind::commands) return;
    CommandBody body(batch.body.view());
    for (LogIndex index = header.first; index < header.end(); index = index.next()) {
        const std::optional<Command> command = body.next();
        const bool noted = note != notes.end() && note->index == index.value;
        const OutcomeNote* its_own = noted ? &*note++ : nullptr;
        if (command) tell_command(*command, index.value, its_own, sink);
    }
}

}  // namespace raftbus
