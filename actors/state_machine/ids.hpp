// SPDX-License-Identifier: MPL-2.0
// ids: the background jobs and the timers of the state machine. Recordings contain these numbers.
#pragma once

#include "actors/context.hpp"

namespace raftbus {

namespace state_job {
enum Id : JobId {
    kFlush = 1,
    kMakeSnapshot,
    kReadSnapshot,
    kInstall,
    kLeftovers,
    kMakeBackup,
    kReadBackup,
    kSkipTombstones,
    kFetch,
    kCollect,
    kSweep,
    kWriteAudit,
    kReadAudit,
    kWriteArchive,
    kRecount,
    kWriteHistory,
    kSearchHistory,
    kReadHistory,
    kWriteSnapshot,
    kSaveMachine = kReadJobsEnd
};

// The jobs of a KeyReader. Each id is one thread, and so one disk read in flight.
struct Range {
    JobId first, count;
};
inline constexpr Range kReadLookups{20, 8}, kWriteLookups{28, 4};
static_assert(kWriteLookups.first + kWriteLookups.count <= kReadJobsEnd);
}  // namespace state_job

namespace state_timer {
enum Id : TimerId {
    kSnapshotIdle = 1,
    kBackupIdle,
    kFlushRetry,
    kNextTurn,
    kCollectTick,
    kCollectPause,
    kGatherAudit,
    kGatherArchive,
    kReleasePins,
    kPausedTurn,
    kConfirmArchive,
    kFlushDeletions,
    kSaveTurn,
    kWatchSurge,
    kLookForStall
};
}  // namespace state_timer

}  // namespace raftbus
