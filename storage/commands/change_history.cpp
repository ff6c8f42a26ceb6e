// SPDX-License-Identifier: MPL-2.0
#include "storage/commands/change_history.hpp"

#include <algorithm>

#include "messages/check.hpp"
#include "storage/commands/command_body.hpp"
#include "storage/commands/transaction.hpp"

namespace raftbus {
namespace {

using Kind = OutcomeNote::Kind;

// One command, and the notes on it: none if it simply did what it says.
class NotedCommand {
public:
    NotedCommand(const Command& command, std::uint64_t revision, std::span<const OutcomeNote> notes,
                 ChangeSink& sink)
        : command_(command), revision_(revision), notes_(notes), sink_(sink) {}

    void tell() {
        if (!notes_.empty() && notes_.back().kind == Kind::nothing) return;
        if (command_.kind == CommandKind::set) tell(KeyEvent::set, command_.key, command_.value);
        if (command_.kind == CommandKind::erase) tell(KeyEvent::erase, command_.key);
        if (command_.kind == CommandKind::transaction) tell_transaction();
        if (command_.kind == CommandKind::revoke) tell_erased(0);
    }

private:
    void tell_transaction() {
        const Result<Transaction> transaction = read_transaction(command_.value);
        CHECK(transaction.ok(), "a body hands out what can be read");
        const bool noted = !notes_.empty() && notes_.back().kind == Kind::transaction;
        const OutcomeNote note = noted ? notes_.back() : OutcomeNote();
        std::uint32_t place = 0, erases = 0;
        for (const TransactionStep& step :
             note.otherwise ? transaction->otherwise : transaction->then) {
            if (step.kind == StepKind::set && step.sequence)
                tell(KeyEvent::set, sequence_key(step.key, revision_), step.value);
            else if (step.kind == StepKind::set)
                tell(KeyEvent::set, step.key, step.value);
            else if (step.kind == StepKind::erase &&
                     !std::ranges::binary_search(note.missed, erases++))
                tell(KeyEvent::erase, step.key);
            else if (step.kind == StepKind::erase_range)
                tell_erased(place);
            else if (const OutcomeNote* computed = take_detail(place))
                tell(KeyEvent::set, step.key, computed->key);
            ++place;
        }
    }

    void tell_erased(std::uint32_t step) {
        while (const OutcomeNote* detail = take_detail(step))
            ErasedKeys::each(*detail, [&](std::string_view key) { tell(KeyEvent::erase, key); });
    }

    // Null if the step has no more.
    const OutcomeNote* take_detail(std::uint32_t step) {
        if (taken_ == notes_.size()) return nullptr;
        const OutcomeNote& note = notes_[taken_];
        if (note.kind != Kind::detail || note.step != step) return nullptr;
        ++taken_;
        return &note;
    }

    void tell(KeyEvent event, std::string_view key, std::string_view value = {}) {
        sink_.on_change({event, key, value, revision_, command_.traceparent});
    }

    const Command& command_;
    const std::uint64_t revision_;
    const std::span<const OutcomeNote> notes_;
    ChangeSink& sink_;
    std::size_t taken_ = 0;  // details
};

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
        const auto its_own = note;
        while (note != notes.end() && note->index == index.value) ++note;
        if (command) NotedCommand(*command, index.value, {its_own, note}, sink).tell();
    }
}

}  // namespace raftbus
