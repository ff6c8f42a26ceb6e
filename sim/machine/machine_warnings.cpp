// SPDX-License-Identifier: MPL-2.0
#include "sim/machine/machine_warnings.hpp"

#include "sim/machine/machine_entries.hpp"
#include "sim/machine/machine_instance.hpp"

namespace raftbus::sim {
namespace {

constexpr std::uint64_t kWarningLives = 10, kCommandsOfWarningLife = 200;

MachineStep draw_step(MachineInstance& instance, MachineEntries& entries, std::mt19937_64& random) {
    return {MachineStep::Kind::apply, instance.draw_command(random),
            entries.entry_at(entries.draw_time())};
}

std::string sorted_image(MachineInstance& instance) {
    return sorted_bytes(instance.run({MachineStep::Kind::save}).reply.value);
}

// Returns true if the same commands have other effects in the newest version than in the one
// before.
bool newest_version_shows(const MachineType& type, std::uint64_t seed) {
    std::mt19937_64 random(seed);
    MachineEntries entries(seed, kCommandsOfWarningLife, type.version, type.version);
    MachineInstance newer(type, {}), older(type, {});
    const auto differs = [&](MachineStep step) {
        const MachineOutcome outcome = newer.run(step);
        step.entry.version = type.version - 1;
        return older.run(step) != outcome;
    };
    for (std::uint64_t i = 0; i < kCommandsOfWarningLife; ++i) {
        MachineStep step = draw_step(newer, entries, random);
        if (!step.bytes.empty() && differs(step)) return true;
        const std::string question = newer.draw_query(random);
        if (!question.empty() && differs({MachineStep::Kind::query, question})) return true;
        const std::string due = newer.run({MachineStep::Kind::wake_time}).reply.value;
        step = {MachineStep::Kind::apply, {}, entries.entry_at(step.entry.time)};
        step.entry.wakes = true;
        if (!due.empty() && std::stoll(due) <= step.entry.time.value && differs(step)) return true;
    }
    return differs({MachineStep::Kind::hash}) || sorted_image(newer) != sorted_image(older);
}

// Returns true if wake() changes the state or publishes in the version before the newest one.
bool timer_acts_before_upgrade(const MachineType& type, std::uint64_t seed) {
    std::mt19937_64 random(seed);
    MachineEntries entries(seed, kCommandsOfWarningLife, type.version - 1, type.version - 1);
    MachineInstance instance(type, {});
    for (std::uint64_t i = 0; i < kCommandsOfWarningLife; ++i) {
        if (const MachineStep step = draw_step(instance, entries, random); !step.bytes.empty())
            instance.run(step);
        const std::string due = instance.run({MachineStep::Kind::wake_time}).reply.value;
        MachineStep wake{MachineStep::Kind::apply, {}, entries.entry_at(entries.draw_time())};
        wake.entry.wakes = true;
        if (due.empty() || std::stoll(due) > wake.entry.time.value) continue;
        const std::string before = sorted_image(instance);
        if (!instance.run(wake).reply.events.empty() || sorted_image(instance) != before)
            return true;
    }
    return false;
}

// Returns a command that changes the state although it is rejected, or an empty string. Only a
// repetition counts, because any command may update a time or remove what has expired.
std::string rejected_command_with_effect(const MachineType& type, std::uint64_t seed) {
    constexpr int kRejectionsMax = 20;
    std::mt19937_64 random(seed);
    MachineEntries entries(seed, kCommandsOfWarningLife, type.version, type.version);
    MachineInstance instance(type, {});
    int rejections = 0;
    for (std::uint64_t i = 0; i < kCommandsOfWarningLife && rejections < kRejectionsMax; ++i) {
        const MachineStep step = draw_step(instance, entries, random);
        if (step.bytes.empty() || !instance.run(step).reply.rejected) continue;
        ++rejections;
        const std::string before = sorted_image(instance);
        if (instance.run(step).reply.rejected && sorted_image(instance) != before)
            return step.bytes;
    }
    return {};
}

}  // namespace

std::vector<std::string> machine_warnings(const MachineType& type,
                                          const MachineAloneOptions& options) {
    const bool upgrades = options.oldest_version < type.version;
    bool version_is_hidden = upgrades, timer_may_be_early = false;
    std::string rejected;
    for (std::uint64_t seed = 1; seed <= kWarningLives; ++seed) {
        version_is_hidden = version_is_hidden && !newest_version_shows(type, seed);
        if (upgrades && options.timer_since == 0 && !timer_may_be_early)
            timer_may_be_early = timer_acts_before_upgrade(type, seed);
        if (rejected.empty()) rejected = rejected_command_with_effect(type, seed);
    }
    std::vector<std::string> warnings;
    if (version_is_hidden)
        warnings.push_back(
            "the machine behaves alike in versions " + std::to_string(type.version - 1) + " and " +
            std::to_string(type.version) +
            ", so it may use its new behavior or format before all nodes have it. Check "
            "entry.version in apply(), or let random_command() draw the changed commands");
    if (timer_may_be_early)
        warnings.push_back(
            "wake() has an effect in version " + std::to_string(type.version - 1) +
            ", so an upgraded node diverges unless that version has the same timer. Check "
            "entry.version in wake(), or pass the first version that has a timer as --timer-since");
    if (!rejected.empty())
        warnings.push_back("the command " + in_report(rejected) +
                           " changes the state although it is rejected. Unless that is intended, "
                           "reject a command before the first change");
    return warnings;
}

}  // namespace raftbus::sim
