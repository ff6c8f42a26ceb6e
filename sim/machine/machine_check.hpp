// SPDX-License-Identifier: MPL-2.0
// machine_check: finds the mistakes of a user's machine, and names their causes.
//
// Owns: three instances that get the same commands. Must not know: nodes, sessions, faults.
#pragma once

#include <deque>
#include <optional>
#include <random>
#include <string>
#include <string_view>

#include "sim/machine/machine_instance.hpp"

namespace raftbus::sim {

// The *reference* is the truth for the simulated clients. The *twin* has another clock, process ID
// and heap, loses the bytes of each command, and gets fewer queries. The *restarted* instance is
// saved and loaded between commands. All three must give equal replies. Their saved bytes need not
// be equal, because hash tables may change their order.
//
// All methods throw MachineMistake. The object must not be used afterwards.
class MachineCheck {
public:
    // `type` must outlive this object. The instances are saved and queried after every command
    // while their image has less than `saved_bytes_per_command`, and otherwise less often.
    MachineCheck(const MachineType& type, std::uint64_t seed,
                 std::uint64_t saved_bytes_per_command = 64 << 10);

    // `damaged`: the machine has not drawn this command itself.
    MachineReply apply(const MachineCommand& command, bool damaged = false);
    // Calls wake() at an entry at which the nodes with the older program do not call it.
    void wake_before_upgrade(const MachineCommand& entry);
    std::optional<WallTime> wake_time();
    MachineReply query(std::string_view question);
    // These two return an empty string if the machine draws no such request now.
    std::string draw_command() { return reference_.draw_command(random_); }
    std::string draw_query() { return reference_.draw_query(random_); }

private:
    struct Applied {
        MachineStep step;
        MachineOutcome outcome;
        Duration pause{};  // The time since the previous command.
        bool damaged = false;
    };

    MachineReply ask_reference(const MachineStep& step);
    void expect_same(MachineInstance& instance, const MachineStep& step,
                     const MachineReply& expected);
    MachineReply compare(const MachineStep& step, bool with_twin = true);
    void check_invariants();
    void inspect();
    void compare_images(const std::string& image);
    void ask_random_queries(const std::string& image);
    std::string advice_on_last_command() const;
    [[noreturn]] void fail(const std::string& what) const;

    const MachineType& type_;
    const std::uint64_t saved_bytes_per_command_;
    std::mt19937_64 random_;
    MachineInstance reference_, restarted_;
    std::optional<MachineInstance> twin_;  // It is always set after construction.
    std::deque<MachineStep> history_;      // The commands, queries and restarts so far.
    std::deque<Applied> recent_;           // The last commands, for reports.
    std::uint64_t commands_ = 0;
    std::uint64_t next_inspection_ = 0;  // It is a value of `commands_`.
    std::uint64_t saved_bytes_ = 0;      // The size of the last image.
    bool compares_images_ = true;        // It is false once images have differed harmlessly.
};

}  // namespace raftbus::sim
