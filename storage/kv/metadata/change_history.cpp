// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/metadata/change_history.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "base/overloaded.hpp"
#include "storage/commands/actions.hpp"
#include "storage/commands/command_body.hpp"
#include "storage/commands/numbers.hpp"

namespace raftbus {
namespace {

using Kind = OutcomeNote::Kind;

// A detached deletion adds its notes after those of the later steps of its transaction.
void sort_by_step(std::span<OutcomeNote> notes) {
    const auto place = [](const OutcomeNote& note) -> std::uint64_t {
        if (note.kind != Kind::detail) return UINT64_MAX;
        return note.step == OutcomeNote::kVerdictsStep ? 0 : note.step + 1;
    };
    if (!std::ranges::is_sorted(notes, {}, place)) std::ranges::stable_sort(notes, {}, place);
}

// Numbers the changes, and passes on the groups that are wanted.
class GroupFilter {
public:
    GroupFilter(ChangeSink& sink, const ChangePosition& from, const ContinueAt& continue_at)
        : sink_(sink), from_(from), continue_at_(continue_at) {}

    // Begins the next group of the revision. Returns the sink, or null if the group is not wanted.
    ChangeSink* next_group(LogIndex revision, std::uint64_t changes = 1) {
        if (stopped_) return nullptr;
        if (next_.revision != revision) next_ = {revision};
        const ChangePosition here = next_;
        next_.offset += changes;
        if (next_ <= from_) return nullptr;
        if (!continue_at_ || continue_at_(here)) return &sink_;
        stopped_ = here;
        return nullptr;
    }
    const std::optional<ChangePosition>& stopped() const { return stopped_; }

private:
    ChangeSink& sink_;
    const ChangePosition from_;
    const ContinueAt& continue_at_;
    ChangePosition next_;
    std::optional<ChangePosition> stopped_;
};

// One command, and the notes on it: none if it simply did what it says.
class NotedCommand {
public:
    NotedCommand(const Command& command, LogIndex revision, std::span<const OutcomeNote> notes,
                 const OutcomeNotes& all_notes, GroupFilter& groups)
        : command_(command),
          revision_(revision),
          notes_(notes),
          all_notes_(all_notes),
          groups_(groups) {}

    void tell(commands::Action action) {
        using namespace commands;
        if (!notes_.empty() && notes_.back().kind == Kind::nothing) return;
        const Overloaded teller{
            [&](SetKey) { tell(KeyEvent::set, command_.key, command_.value); },
            [&](EraseKey) { tell(KeyEvent::erase, command_.key); },
            [&](Transaction& transaction) { tell_transaction(transaction); },
            [&](RevokeLease) { tell_erased(0); },
            [&](ApplyToMachine) { tell_published(); },
            [](OneOf<NoOp, OpenSession, auth::KeyChange, GrantLease, GrantChosenLease, RestoreLease,
                     RenewLeases, SetQuota, SetBackendQuota, RaiseAlarm, DisarmAlarms,
                     ChangeSetting, CompactHistory, AnnounceMachine, MachinePiece> auto&) {}};
        std::visit(teller, action);
    }

private:
    void tell_transaction(Transaction& transaction) {
        const bool noted = !notes_.empty() && notes_.back().kind == Kind::transaction;
        const OutcomeNote note = noted ? notes_.back() : OutcomeNote();
        std::uint32_t position = 0;
        auto& steps = note.otherwise ? transaction.otherwise : transaction.then;
        if (const OutcomeNote* verdicts = take_detail(OutcomeNote::kVerdictsStep))
            steps = path_through(steps, verdicts->key);
        for (const TransactionStep& step : steps) tell_step(step, position++, note);
    }

    void tell_step(const TransactionStep& step, std::uint32_t position, const OutcomeNote& note) {
        switch (step.action()) {
            case StepAction::set:
                if (!step.sequence) return tell(KeyEvent::set, step.key, step.value);
                return tell(KeyEvent::set, sequence_key(step.key, revision_.value), step.value);
            case StepAction::update:
                if (const OutcomeNote* detail = take_detail(position))
                    tell(KeyEvent::set, step.key, all_notes_.computed(*detail));
                return;
            case StepAction::erase:
                if (!std::ranges::binary_search(note.missed, erases_++))
                    tell(KeyEvent::erase, step.key);
                return;
            case StepAction::erase_range:
                return tell_erased(position);
            case StepAction::get:
            case StepAction::scan:
            case StepAction::count:
            case StepAction::nest:
                return;
        }
    }

    // The note on each event of the user's machine has the sized key, and then the value.
    void tell_published() {
        while (const OutcomeNote* detail = take_detail(0)) {
            VarintReader in(detail->key);
            const std::string_view key = in.sized();
            tell(KeyEvent::set, key, detail->key.substr(detail->key.size() - in.left()));
        }
    }

    void tell_erased(std::uint32_t step) {
        while (const OutcomeNote* detail = take_detail(step)) {
            if (groups_.stopped()) continue;
            if (ChangeSink* sink = groups_.next_group(revision_, ErasedKeys::count(*detail)))
                ErasedKeys::each(*detail, [&](std::string_view key) {
                    sink->on_change(
                        {KeyEvent::erase, key, {}, revision_.value, command_.traceparent});
                });
        }
    }

    // Null if the step has no more.
    const OutcomeNote* take_detail(std::uint32_t step) {
        if (taken_ == notes_.size()) return nullptr;
        const OutcomeNote& note = notes_[taken_];
        if (note.kind != Kind::detail || note.step != step) return nullptr;
        ++taken_;
        return &note;
    }

    // `value` is nullopt if it is no longer kept.
    void tell(KeyEvent event, std::string_view key,
              std::optional<std::string_view> value = std::string_view()) {
        if (ChangeSink* sink = groups_.next_group(revision_))
            sink->on_change({.event = event,
                             .key = key,
                             .value = value.value_or(""),
                             .revision = revision_.value,
                             .traceparent = command_.traceparent,
                             .value_lost = !value});
    }

    const Command& command_;
    const LogIndex revision_;
    const std::span<const OutcomeNote> notes_;
    const OutcomeNotes& all_notes_;
    GroupFilter& groups_;
    std::size_t taken_ = 0;     // details
    std::uint32_t erases_ = 0;  // steps so far that delete one key
};

}  // namespace

ChangePosition tell_changes(const Batch& batch, const OutcomeNotes& outcome_notes, ChangeSink& sink,
                            const ChangePosition& from, const ContinueAt& continue_at) {
    const BatchHeader& header = batch.header;
    CHECK(header.first >= outcome_notes.first(), "the notes on this batch are complete");
    GroupFilter groups(sink, from, continue_at);
    std::vector<OutcomeNote> notes = outcome_notes.between(header.first, header.last());
    auto note = notes.begin();
    for (; note != notes.end() && note->kind == Kind::expired; ++note)
        if (ChangeSink* wanted = groups.next_group(header.first))
            wanted->on_change({KeyEvent::expire, note->key, {}, header.first.value});
    if (header.kind == BatchKind::tick && header.first >= from.revision) {
        const Command wake{.kind = CommandKind::apply};  // Its events are noted like a command's.
        NotedCommand(wake, header.first, {note, notes.end()}, outcome_notes, groups)
            .tell(commands::ApplyToMachine{});
    }
    CommandBody body(batch.body.view());
    const LogIndex end = header.kind == BatchKind::commands ? header.end() : header.first;
    for (LogIndex index = header.first; index < end && !groups.stopped(); index = index.next()) {
        const std::optional<Command> command = body.next_without_steps();
        const auto its_own = note;
        while (note != notes.end() && note->index == index.value) ++note;
        if (!command || index < from.revision) continue;
        std::optional<commands::Action> action = commands::decode(*command);
        if (!action) continue;
        sort_by_step({its_own, note});
        NotedCommand(*command, index, {its_own, note}, outcome_notes, groups)
            .tell(*std::move(action));
    }
    return groups.stopped().value_or(ChangePosition{header.end()});
}

}  // namespace raftbus
