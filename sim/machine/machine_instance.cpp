// SPDX-License-Identifier: MPL-2.0
#include "sim/machine/machine_instance.hpp"

#include <algorithm>
#include <array>

#include "base/random.hpp"
#include "messages/protocol/protocol.hpp"
#include "storage/machine/machine.hpp"

namespace raftbus::sim {
namespace {

// The other clock is years ahead, runs much faster, and differs in every digit. Both process IDs
// are above the kernel's limit, so no real process has them.
FakeSystem fake_system(const MachineConditions& conditions, std::uint64_t commands) {
    constexpr std::uint64_t kUsualUs = 1'000'000'000'000'000, kOtherUs = 1'234'567'890'123'456;
    constexpr std::uint64_t kDayUs = 86'400'000'000, kDaysMax = 36'500;
    constexpr int kUsualProcess = 5'000'000, kOtherProcess = 6'543'217;
    const std::uint64_t us = conditions.other_clock ? kOtherUs + commands % kDaysMax * kDayUs +
                                                          splitmix(commands) % kDayUs
                                                    : kUsualUs + commands;
    return {Duration(us), conditions.other_process ? kOtherProcess : kUsualProcess};
}

}  // namespace

std::string in_report(std::string_view bytes) {
    constexpr std::size_t kShownBytes = 120;
    return "\"" + client::printable(bytes, kShownBytes) + "\"";
}

std::string sorted_bytes(std::string_view bytes) {
    std::array<std::size_t, 256> counts{};
    for (const char byte : bytes) ++counts[static_cast<unsigned char>(byte)];
    std::string sorted;
    for (std::size_t byte = 0; byte < counts.size(); ++byte)
        sorted.append(counts[byte], static_cast<char>(byte));
    return sorted;
}

std::string MachineStep::text() const {
    switch (kind) {
        case Kind::apply:
            return entry.wakes ? "wake()" : "the command " + in_report(bytes);
        case Kind::query:
            return "the query " + in_report(bytes);
        case Kind::wake_time:
            return "wake_time()";
        case Kind::hash:
            return "hash()";
        case Kind::check:
            return "check()";
        case Kind::save:
            return "save()";
        case Kind::load:
            return "load()";
        case Kind::restart:
            return "a restart";
    }
    return {};
}

std::string MachineOutcome::text() const {
    if (!thrown.empty()) return "an exception (" + thrown + ")";
    std::string text = (reply.rejected ? "the rejection " : "") + in_report(reply.value);
    for (const MachineEvent& event : reply.events)
        text += " and the event " + in_report(event.topic + " " + event.value);
    return text;
}

MachineInstance::MachineInstance(MachineType type, MachineConditions conditions)
    : type_(std::move(type)), conditions_(conditions) {
    constexpr std::uint64_t kChunkBytesMax = 1'000;  // Each save fills a whole chunk with zeros.
    type_.chunk_bytes = std::min(type_.chunk_bytes, kChunkBytesMax);
    if (const std::string thrown = attempt([&] { machine_ = make_machine(type_); }); !machine_)
        throw MachineMistake(thrown);
}

MachineInstance::~MachineInstance() = default;

std::string MachineInstance::attempt(const std::function<void()>& call) try {
    if (type_.with_system)
        type_.with_system(fake_system(conditions_, commands_.size()), call);
    else
        call();
    return {};
} catch (const MachineFailed& failed) {
    return failed.cause;
} catch (...) {
    return "the machine threw an exception: " +
           client::printable(current_exception_text(), SIZE_MAX);
}

MachineOutcome MachineInstance::run(const MachineStep& step) {
    if (step.kind == MachineStep::Kind::apply) commands_.push_back(step.bytes);
    MachineOutcome outcome;
    const auto call = [&] { outcome.reply = execute(step); };
    outcome.thrown = attempt(std::cref(call));
    return outcome;
}

MachineReply MachineInstance::execute(const MachineStep& step) {
    switch (step.kind) {
        case MachineStep::Kind::apply:
            return apply(step);
        case MachineStep::Kind::query: {
            Machine::Reply reply = machine_->query(step.bytes);
            return {std::move(reply.value), reply.rejected};
        }
        case MachineStep::Kind::wake_time: {
            const std::optional<WallTime> time = wake_time_of(type_, *machine_);
            return {time ? std::to_string(time->value) : ""};
        }
        case MachineStep::Kind::hash:
            return {std::to_string(hash_of(type_, *machine_))};
        case MachineStep::Kind::check:
            return {machine_->check()};
        case MachineStep::Kind::save:
            return {save()};
        case MachineStep::Kind::load:
            machine_ = load_machine(type_, {step.bytes});
            break;
        case MachineStep::Kind::restart:
            if (conditions_.restarts)
                machine_ = load_machine(type_, save_machine(type_, *machine_));
            break;
    }
    return {};
}

MachineReply MachineInstance::apply(const MachineStep& step) {
    MachineCommand command = step.entry;
    command.bytes = commands_.back();
    MachineReply reply = apply_to_machine(type_, *machine_, command);
    if (conditions_.overwrites_commands) std::ranges::fill(commands_.back(), kOverwritten);
    return reply;
}

std::string MachineInstance::save() const {
    std::string image;
    for (const std::string& chunk : save_machine(type_, *machine_)) image += chunk;
    return image;
}

std::string MachineInstance::draw_command(std::mt19937_64& random) {
    std::string command;
    const std::string thrown = attempt([&] { command = machine_->random_command(random); });
    if (!thrown.empty()) throw MachineMistake(thrown + ", in random_command()");
    return command;
}

std::string MachineInstance::draw_query(std::mt19937_64& random) {
    std::string question;
    const std::string thrown = attempt([&] { question = machine_->random_query(random); });
    if (!thrown.empty()) throw MachineMistake(thrown + ", in random_query()");
    return question;
}

}  // namespace raftbus::sim
