// SPDX-License-Identifier: MPL-2.0
#include "sim/machine/machine_alone.hpp"

#include <algorithm>

#include "sim/machine/machine_check.hpp"
#include "sim/machine/machine_entries.hpp"

namespace raftbus::sim {
namespace {

// One life of the machine, from its initial state.
class MachineLife {
public:
    struct Plan {
        std::uint64_t commands = 0;
        std::uint32_t first_version = 1;
        std::uint64_t damaged_percent = 0;
        std::uint32_t timer_since = 0;
    };

    MachineLife(const MachineType& type, const Plan& plan, Random& random, std::uint64_t& checked)
        : plan_(plan),
          random_(random),
          checked_(checked),
          check_(type, random.next(), kSavedBytesPerCommand),
          entries_(random.next(), plan.commands, plan.first_version, type.version) {}

    void run() {
        for (std::uint64_t i = 0; i < plan_.commands; ++i) {
            const WallTime time = entries_.draw_time();
            if (random_.below(4) != 0) wake_until(time);  // A command may precede a due wake().
            send_command(time);
        }
    }

private:
    static constexpr std::uint64_t kSavedBytesPerCommand = 64;

    // The last call is late, as after an outage.
    void wake_until(WallTime time) {
        constexpr int kWakesMax = 3;
        for (int wakes = 1; wakes <= kWakesMax; ++wakes) {
            const std::optional<WallTime> due = check_.wake_time();
            if (!due || *due > time) return;
            MachineCommand entry = entries_.entry_at(wakes < kWakesMax ? *due : time);
            entry.wakes = true;
            if (entry.version < plan_.timer_since)
                check_.wake_before_upgrade(entry);
            else
                check_.apply(entry);
        }
    }

    void send_command(WallTime time) {
        MachineCommand entry = entries_.entry_at(time);
        std::string command = check_.draw_command();
        if (command.empty()) return;
        const bool damaged = random_.below(100) < plan_.damaged_percent;
        if (damaged) command = damaged_command(command, check_.draw_command(), random_);
        entry.bytes = command;
        ++checked_;
        check_.apply(entry, damaged);
    }

    const Plan plan_;
    Random& random_;
    std::uint64_t& checked_;
    MachineCheck check_;
    MachineEntries entries_;
};

}  // namespace

void run_machine_alone(const MachineType& type, const MachineAloneOptions& options,
                       std::uint64_t seed, std::uint64_t& checked) {
    // The first lives have neither damage nor many commands, so a common mistake gets a plain
    // report. The lengths of the two tables are coprime, so all combinations occur.
    constexpr std::uint64_t kCommands[] = {100, 300, 30, 1'000, 100, 30, 2'000};
    constexpr std::uint64_t kDamagedPercent[] = {0, 0, 30, 20, 5, 10};
    CHECK(options.oldest_version >= 1 && options.oldest_version <= type.version);
    const std::uint64_t versions = type.version - options.oldest_version + 1;
    Random random(seed);
    for (std::uint64_t life = 0, left = options.commands; left > 0; ++life) {
        // Every version gets a life, even if there are many.
        const std::uint64_t share = life < versions ? options.commands / versions + 1 : left;
        const MachineLife::Plan plan{
            .commands = std::min({kCommands[life % std::size(kCommands)], share, left}),
            .first_version = type.version - static_cast<std::uint32_t>(life % versions),
            .damaged_percent = kDamagedPercent[life % std::size(kDamagedPercent)],
            .timer_since = options.timer_since};
        MachineLife(type, plan, random, checked).run();
        left -= plan.commands;
    }
}

}  // namespace raftbus::sim
