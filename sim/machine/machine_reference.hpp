// SPDX-License-Identifier: MPL-2.0
// machine_reference: executes the committed log without faults, before any node applies it, and so
// knows the right reply to every command of the user's machine.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "sim/machine/machine_check.hpp"
#include "storage/kv/layers.hpp"

namespace raftbus::sim {

// The reference is a whole state, because sessions decide which commands are executed. It checks
// independently that no number of a session is executed twice.
class MachineReference {
public:
    struct Executed {
        std::uint64_t session = 0, seq = 0;
        MachineReply reply;
    };

    // `options.machine` must not be null. `on_executed` gets the index of each executed command.
    MachineReference(const KvLayersOptions& options, std::uint64_t seed,
                     std::function<void(std::uint64_t index)> on_executed);
    MachineReference(MachineReference&&) = delete;

    // Takes the next committed batch. Throws MachineMistake or RuleBroken.
    void apply(const Batch& batch);

    LogIndex applied() const { return state_->applied().index; }
    // Returns null if the machine has executed no command at that index.
    const Executed* executed_at(std::uint64_t index) const;
    std::size_t executed() const { return executed_.size(); }
    MachineCheck& machine() { return check_; }

private:
    class Proxy;

    MachineReply execute(const MachineCommand& command);
    std::optional<WallTime> wake_time();
    void check_executed_once(const Batch& batch);

    MachineCheck check_;
    MachineType proxy_type_;  // Its instance passes the state's commands to `check_`.
    std::unique_ptr<KvLayers> state_;
    const std::function<void(std::uint64_t)> on_executed_;
    std::string mistake_;  // The state would report an exception as one of the machine's own.
    std::map<std::uint64_t, Executed> executed_;                          // By index.
    std::set<std::pair<std::uint64_t, std::uint64_t>> executed_numbers_;  // Session and number.
};

}  // namespace raftbus::sim
