// SPDX-License-Identifier: MPL-2.0
#include "sim/machine/machine_check.hpp"

#include "messages/protocol/protocol.hpp"
#include "messages/random.hpp"
#include "storage/machine/machine.hpp"

namespace raftbus::sim {
namespace {

constexpr std::size_t kRecentCommands = 8;
constexpr int kQueriesPerCommand = 3;
// Up to this size a machine is saved after every command, and a larger one less often.
constexpr std::uint64_t kSavedBytesPerCommand = 64 << 10;
constexpr const char* kSaveAdvice = ". save() omits a field, or load() does not restore it";

std::string in_report(std::string_view bytes) {
    constexpr std::size_t kShownBytes = 120;
    return "\"" + client::printable(bytes, kShownBytes) + "\"";
}

std::string in_report(const MachineReply& reply) {
    std::string text = (reply.rejected ? "the rejection " : "") + in_report(reply.value);
    for (const MachineEvent& event : reply.events)
        text += " and the event " + in_report(event.topic + " " + event.value);
    return text;
}

}  // namespace

MachineCheck::MachineCheck(const MachineType& type, std::uint64_t seed)
    : type_(type), random_(seed) {
    run(Clock::reference, "", [&] { reference_ = make_machine(type_); });
    run(Clock::twin, "", [&] { twin_ = make_machine(type_); });
    run(Clock::reference, "", [&] { restarted_ = make_machine(type_); });
}

MachineCheck::~MachineCheck() = default;

// The clocks follow from the number of commands, so a seed fails in the same way each time. The
// twin's clock is years ahead, runs much faster, and differs in every digit.
void MachineCheck::run(Clock clock, const std::string& what,
                       const std::function<void()>& call) try {
    constexpr std::uint64_t kReferenceUs = 1'000'000'000'000'000, kTwinUs = 1'234'567'890'123'456;
    constexpr std::uint64_t kDayUs = 86'400'000'000;
    if (!type_.with_clock) return call();
    const std::uint64_t us = clock == Clock::reference
                                 ? kReferenceUs + commands_
                                 : kTwinUs + commands_ * kDayUs + splitmix(commands_) % kDayUs;
    const bool read = type_.with_clock(Duration(us), call);
    read_clock_ = read_clock_ || (read && clock == Clock::twin);
} catch (const MachineFailed& failed) {
    fail(failed.cause + (what.empty() ? "" : ", for " + what));
} catch (...) {
    fail("the machine threw an exception in " + what + ": " +
         client::printable(current_exception_text(), SIZE_MAX));
}

MachineReply MachineCheck::compare(const std::string& what, const Request& request) {
    MachineReply expected, twin, restarted;
    run(Clock::reference, what, [&] { expected = request(*reference_); });
    run(Clock::twin, what, [&] { twin = request(*twin_); });
    if (twin != expected)
        fail_as_not_deterministic("two instances answered " + what + " with " +
                                  in_report(expected) + " and with " + in_report(twin));
    run(Clock::reference, what + " after save() and load()",
        [&] { restarted = request(*restarted_); });
    if (restarted != expected)
        fail("the machine loses state when it is saved and loaded: it then answers " + what +
             " with " + in_report(restarted) + " instead of " + in_report(expected) + kSaveAdvice);
    if (expected.value.size() > type_.reply_bytes_max)
        fail("the reply to " + what + " has " + std::to_string(expected.value.size()) +
             " bytes; the limit is " + std::to_string(type_.reply_bytes_max));
    return expected;
}

MachineReply MachineCheck::apply(const MachineCommand& command) {
    ++commands_;
    const std::string shown = command.wakes ? "wake()" : in_report(command.bytes);
    MachineReply reply =
        compare((command.wakes ? "" : "the command ") + shown,
                [&](Machine& machine) { return apply_to_machine(type_, machine, command); });
    recent_.push_back("entry " + std::to_string(command.index) + ": " + shown + " -> " +
                      in_report(reply));
    if (recent_.size() > kRecentCommands) recent_.pop_front();
    check_state();
    return reply;
}

std::optional<WallTime> MachineCheck::wake_time() {
    std::optional<WallTime> time;
    compare("wake_time()", [&](Machine& machine) {
        time = wake_time_of(type_, machine);
        return MachineReply{time ? std::to_string(time->value) + " us" : "no time"};
    });
    return time;
}

MachineReply MachineCheck::query(std::string_view question) {
    return compare("the query " + in_report(question), [&](Machine& machine) {
        Machine::Reply reply = machine.query(question);
        return MachineReply{std::move(reply.value), reply.rejected};
    });
}

void MachineCheck::check_state() {
    std::string broken;
    run(Clock::reference, "check()", [&] { broken = reference_->check(); });
    if (!broken.empty())
        fail("an invariant of the machine is broken: " + client::printable(broken, SIZE_MAX));
    if (commands_ % (1 + saved_bytes_ / kSavedBytesPerCommand) == 0) {
        if (read_clock_ && saved(*reference_) != saved(*twin_))
            fail_as_not_deterministic("two instances saved different states");
        restart(saved(*restarted_));
    }
    run(Clock::reference, "check() after save() and load()", [&] { broken = restarted_->check(); });
    if (!broken.empty())
        fail("the machine loses state when it is saved and loaded: check() then reports " +
             in_report(broken) + kSaveAdvice);
    for (int i = 0; i < kQueriesPerCommand; ++i)
        if (const std::string question = draw_query(); !question.empty()) query(question);
}

Chunks MachineCheck::saved(const Machine& machine) {
    Chunks image;
    run(Clock::reference, "", [&] { image = save_machine(type_, machine); });
    return image;
}

void MachineCheck::restart(Chunks image) {
    saved_bytes_ = 0;
    for (const std::string& chunk : image) saved_bytes_ += chunk.size();
    run(Clock::reference, "", [&] { restarted_ = load_machine(type_, std::move(image)); });
}

std::string MachineCheck::draw_command() {
    std::string command;
    run(Clock::reference, "random_command()",
        [&] { command = reference_->random_command(random_); });
    return command;
}

std::string MachineCheck::draw_query() {
    std::string question;
    run(Clock::reference, "random_query()", [&] { question = reference_->random_query(random_); });
    return question;
}

void MachineCheck::fail_as_not_deterministic(const std::string& evidence) const {
    if (read_clock_)
        fail("the machine reads the system clock, which differs between nodes: " + evidence +
             ". Use entry.time instead");
    fail("the machine is not deterministic: after the same commands, " + evidence +
         ". Look for random numbers, global variables, addresses and uninitialized fields");
}

void MachineCheck::fail(const std::string& what) const {
    std::string text = what;
    if (!recent_.empty()) text += "\n  The last commands that were applied:";
    for (const std::string& line : recent_) text += "\n    " + line;
    throw MachineMistake(text);
}

}  // namespace raftbus::sim
