// SPDX-License-Identifier: MPL-2.0
#include "sim/machine/machine_check.hpp"

#include <algorithm>

#include "messages/protocol/protocol.hpp"
#include "sim/machine/heap_layout.hpp"
#include "sim/machine/machine_diagnosis.hpp"

namespace raftbus::sim {

MachineCheck::MachineCheck(const MachineType& type, std::uint64_t seed,
                           std::uint64_t saved_bytes_per_command)
    : type_(type),
      saved_bytes_per_command_(saved_bytes_per_command),
      random_(seed),
      reference_(type, {}),
      restarted_(type, {.restarts = true}) {
    const HeapLayout layout({.bytes_max = 1'032, .blocks = 4}, seed, HeapLayout::kDirty);
    twin_.emplace(
        type,
        MachineConditions{.other_clock = true, .other_process = true, .overwrites_commands = true});
}

MachineReply MachineCheck::apply(const MachineCommand& command, bool damaged) {
    constexpr std::size_t kRecentCommands = 8;
    ++commands_;
    const Duration pause(
        recent_.empty() ? 0 : command.time.value - recent_.back().step.entry.time.value);
    if (recent_.size() == kRecentCommands) recent_.pop_front();
    Applied& applied = recent_.emplace_back(Applied{
        {MachineStep::Kind::apply, std::string(command.bytes), command}, {}, pause, damaged});
    applied.step.entry.bytes = {};
    MachineReply reply = compare(applied.step);
    history_.push_back(applied.step);
    check_invariants();
    if (commands_ >= next_inspection_) inspect();
    return reply;
}

void MachineCheck::wake_before_upgrade(const MachineCommand& entry) {
    const MachineStep save{MachineStep::Kind::save};
    const std::string before = ask_reference(save).value;
    if (apply(entry).events.empty() && ask_reference(save).value == before) return;
    fail("wake() changes the state or publishes an event in version " +
         std::to_string(entry.version) +
         ", which has no timer, so the first upgraded node would diverge. Check entry.version in "
         "wake()");
}

std::optional<WallTime> MachineCheck::wake_time() {
    const std::string time = compare({MachineStep::Kind::wake_time}).value;
    if (time.empty()) return std::nullopt;
    return WallTime(std::stoll(time));
}

MachineReply MachineCheck::query(std::string_view question) {
    MachineStep step{MachineStep::Kind::query, std::string(question)};
    MachineReply reply = compare(step, /*with_twin=*/history_.size() % 3 == 0);
    history_.push_back(std::move(step));
    return reply;
}

MachineReply MachineCheck::ask_reference(const MachineStep& step) {
    MachineOutcome outcome = reference_.run(step);
    const bool applies = step.kind == MachineStep::Kind::apply;
    if (applies) recent_.back().outcome = outcome;
    if (!outcome.thrown.empty())
        fail(outcome.thrown + ", for " + step.text() + (applies ? advice_on_last_command() : ""));
    return std::move(outcome.reply);
}

void MachineCheck::expect_same(MachineInstance& instance, const MachineStep& step,
                               const MachineReply& expected) {
    const MachineOutcome other = instance.run(step);
    if (other.thrown.empty() && other.reply == expected) return;
    const MachineOutcome of_reference{expected};
    const MachineDisagreement disagreement{history_, step, of_reference, other};
    fail(explain(diagnose(type_, disagreement), disagreement));
}

MachineReply MachineCheck::compare(const MachineStep& step, bool with_twin) {
    MachineReply expected = ask_reference(step);
    if (with_twin) {
        std::optional<HeapLayout> layout;
        if (step.kind == MachineStep::Kind::apply)
            layout.emplace(HeapLayout::Shape{.bytes_max = 200, .blocks = 2}, commands_,
                           HeapLayout::kDirty);
        expect_same(twin_.value(), step, expected);
    }
    expect_same(restarted_, step, expected);
    if (expected.value.size() > type_.reply_bytes_max)
        fail("the reply to " + step.text() + " has " + std::to_string(expected.value.size()) +
             " bytes; the limit is " + std::to_string(type_.reply_bytes_max));
    return expected;
}

void MachineCheck::check_invariants() {
    constexpr std::uint64_t kCheckedBytesPerCommand = 4 << 10;
    const bool inspects = commands_ >= next_inspection_;
    if (!inspects && commands_ % (1 + saved_bytes_ / kCheckedBytesPerCommand) != 0) return;
    const std::string broken = ask_reference({MachineStep::Kind::check}).value;
    if (broken.empty()) return;
    std::string report =
        "an invariant of the machine is broken: " + client::printable(broken, SIZE_MAX);
    if (recent_.back().pause >= std::chrono::minutes(10))
        report += ". Much time has passed before the last command, so look at what expires";
    if (recent_.back().outcome.reply.rejected)
        report += ". The last command was rejected, but a rejection undoes no change";
    fail(report + advice_on_last_command());
}

void MachineCheck::inspect() {
    const std::string image = ask_reference({MachineStep::Kind::save}).value;
    saved_bytes_ = image.size();
    next_inspection_ = commands_ + 1 + saved_bytes_ / saved_bytes_per_command_;
    if (compares_images_) compare_images(image);

    const MachineStep restart{MachineStep::Kind::restart};
    if (const std::string thrown = restarted_.run(restart).thrown; !thrown.empty())
        fail(thrown + ", for the image " + in_report(image) + advice_on_last_command());
    history_.push_back(restart);
    expect_same(restarted_, {MachineStep::Kind::check}, {});
    ask_random_queries(image);
    compare({MachineStep::Kind::hash});
}

// Finds a wrong state that no reply has shown yet. Images may also differ harmlessly, for example
// in the padding of a struct, so only a cause with clear evidence counts.
void MachineCheck::compare_images(const std::string& image) {
    const MachineStep step{MachineStep::Kind::save};
    const MachineOutcome other = twin_.value().run(step);
    if (other.reply.value == image || sorted_bytes(other.reply.value) == sorted_bytes(image))
        return;
    const MachineOutcome expected{{image}};
    const MachineDisagreement disagreement{history_, step, expected, other};
    const MachineCause cause = diagnose(type_, disagreement);
    const bool shows_overwritten_bytes =
        std::ranges::count(other.reply.value, MachineInstance::kOverwritten) >
        std::ranges::count(image, MachineInstance::kOverwritten);
    if (cause == MachineCause::clock || cause == MachineCause::process_id ||
        (cause == MachineCause::kept_view && shows_overwritten_bytes))
        fail(explain(cause, disagreement));
    compares_images_ = false;
}

void MachineCheck::ask_random_queries(const std::string& image) {
    constexpr int kQueries = 3;
    const std::size_t first = history_.size();
    for (int i = 0; i < kQueries; ++i)
        if (const std::string question = draw_query(); !question.empty()) query(question);
    if (history_.size() == first) return;

    const MachineStep save{MachineStep::Kind::save};
    const std::string after = ask_reference(save).value;
    if (after == image || ask_reference(save).value != after) return;
    std::string questions;
    for (std::size_t i = first; i < history_.size(); ++i)
        questions += (i == first ? "" : ", ") + in_report(history_[i].bytes);
    fail(
        "a query changes the state, but only one node runs a query: save() writes other bytes "
        "after the queries " +
        questions + ". Look for mutable fields, and for changes through pointers");
}

std::string MachineCheck::advice_on_last_command() const {
    const Applied& last = recent_.back();
    std::string advice;
    if (last.damaged)
        advice +=
            ". The simulator has damaged the last command, as a faulty client could; reject "
            "a command that is invalid";
    if (last.step.entry.version < type_.version)
        advice += ". The entry has version " + std::to_string(last.step.entry.version) +
                  ", as during an upgrade; the program must still execute, save and load that "
                  "version, unless you exclude it with --oldest-version";
    return advice;
}

void MachineCheck::fail(const std::string& what) const {
    std::string text = what;
    if (!recent_.empty()) text += "\n  The last commands that were applied:";
    for (const auto& [step, outcome, pause, damaged] : recent_) {
        text += "\n    entry " + std::to_string(step.entry.index);
        if (type_.version > 1) text += ", version " + std::to_string(step.entry.version);
        if (pause >= std::chrono::seconds(1))
            text += ", " + std::to_string(pause / std::chrono::seconds(1)) + " s later";
        if (damaged) text += ", damaged";
        text += ": " + (step.entry.wakes ? "wake()" : in_report(step.bytes)) + " -> " +
                (outcome.thrown.empty() ? outcome.text() : "an exception");
    }
    throw MachineMistake(text);
}

}  // namespace raftbus::sim
