// SPDX-License-Identifier: MPL-2.0
// flush_readers: the parts that serve clients from a flush which was begun for them.
//
// Invariant: both parts learn of every event that concerns the flushed state.
#pragma once

#include "actors/state_machine/snapshots/backup_reader.hpp"
#include "actors/state_machine/snapshots/view_reader.hpp"

namespace raftbus {

// The two classes describe the methods.
struct FlushReaders {
    FlushReaders(Context& context, TimerTable& timers, StateJobs& jobs, KvSnapshots& state)
        : backups(context, timers, jobs, state), views(context, timers, jobs, state) {}

    bool wants_flush() const { return backups.wants_flush() || views.wants_flush(); }
    void flushing(std::uint64_t digest, WallTime clock) {
        backups.flushing(digest, clock);
        views.flushing();
    }
    void flushed() {
        backups.flushed();
        views.flushed();
    }
    void drop() {
        backups.drop();
        views.drop();
    }
    void state_replaced() {
        backups.state_replaced();
        views.state_replaced();
    }

    BackupReader backups;
    ViewReader views;
};

}  // namespace raftbus
