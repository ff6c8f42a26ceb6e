// SPDX-License-Identifier: MPL-2.0
// checkpoint: a copy of a node's state as of its last flush, and of its log, for a replay.
//
// Owns: the copy, in a temporary directory. Never changes the node's directory, whose node may be
// running. Must not know: what is replayed.
#pragma once

#include "base/program/child.hpp"
#include "storage/kv/state.hpp"
#include "storage/log/log.hpp"
#include "storage/machine/machine_type.hpp"

namespace raftbus::cli {

class Checkpoint {
public:
    // `machine` is the user's machine of this program, or null. Throws Failure.
    Checkpoint(const std::string& directory, const MachineType* machine);

    static bool is_in(const std::string& directory);
    // Copies what a replay needs into `to`, an empty directory. Throws Failure.
    static void copy(const std::string& directory, const std::string& to);
    KvState& state() const { return *state_; }
    Log& log() const { return *log_; }

private:
    Status open(const MachineType* machine);

    const ScratchDirectory scratch_{"raftbus-replay"};
    std::unique_ptr<Disk> disk_;
    std::unique_ptr<Log> log_;
    std::unique_ptr<KvState> state_;
};

}  // namespace raftbus::cli
