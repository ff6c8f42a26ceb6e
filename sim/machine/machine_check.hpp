// SPDX-License-Identifier: MPL-2.0
// machine_check: finds the mistakes of a user's machine, and names their causes.
//
// Owns: three instances that get the same commands. Must not know: nodes, sessions, faults.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <random>
#include <stdexcept>
#include <string>
#include <string_view>

#include "storage/machine/machine_image.hpp"

namespace raftbus::sim {

// The cause of the failure is in the user's code, and not in the cluster.
class MachineMistake : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};

// The *reference* is the truth for the simulated clients. The *twin* sees other clocks, so it
// differs if the machine is not deterministic. The *restarted* instance is saved and loaded between
// commands, so it differs if that loses a part of the state. Saved bytes need not be equal after a
// load, because hash tables may change their order.
//
// All methods throw MachineMistake. The object must not be used afterwards.
class MachineCheck {
public:
    // `type` must outlive this object.
    MachineCheck(const MachineType& type, std::uint64_t seed);
    ~MachineCheck();

    MachineReply apply(const MachineCommand& command);
    std::optional<WallTime> wake_time();
    MachineReply query(std::string_view question);
    // These two return an empty string if the machine draws no such request now.
    std::string draw_command();
    std::string draw_query();

private:
    using Request = std::function<MachineReply(Machine&)>;
    enum class Clock : std::uint8_t { reference, twin };

    void run(Clock clock, const std::string& what, const std::function<void()>& call);
    MachineReply compare(const std::string& what, const Request& request);
    void check_state();
    void restart(Chunks image);
    Chunks saved(const Machine& machine);
    [[noreturn]] void fail(const std::string& what) const;
    [[noreturn]] void fail_as_not_deterministic(const std::string& evidence) const;

    const MachineType& type_;
    std::mt19937_64 random_;
    std::unique_ptr<Machine> reference_, twin_, restarted_;
    std::uint64_t commands_ = 0;
    std::uint64_t saved_bytes_ = 0;   // The size of the last save.
    bool read_clock_ = false;         // The twin has read a clock.
    std::deque<std::string> recent_;  // The last commands and their replies, for reports.
};

}  // namespace raftbus::sim
