// SPDX-License-Identifier: MPL-2.0
// ids: the background jobs and the timers of the state machine. Recordings contain these numbers.
#pragma once

#include <utility>

#include "actors/context.hpp"

namespace raftbus {

namespace state_job {
// The jobs of a KeyReader. Each id is one thread, and so one disk read in flight.
struct Range {
    JobId first, count;
};
inline constexpr Range kReadLookups{28, 8}, kWriteLookups{36, 4};
static_assert(kWriteLookups.first + kWriteLookups.count <= kOwnThreadJobsEnd);

enum Id : JobId {
    kFlush = 1,
    kCheckpoint,
    kSnapshot,
    kInstall,
    kLeftovers,
    kBackup,
    kSkipTombstones,
    kReadAhead,
    kFetch,
    kFetchForApplier,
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
    kSaveMachine,
    kSortView,
    kReadView,
};

// A job is ordered only if applying can wait for it, or if it is short and needs the order.
constexpr JobKind kind_of(JobId id) {
    if (id >= kReadLookups.first) return JobKind::read;
    switch (static_cast<Id>(id)) {
        case kFlush:
        case kSaveMachine:
        case kWriteAudit:
        case kWriteArchive:
        case kWriteHistory:
        case kSkipTombstones:
        case kInstall:
        case kCheckpoint:  // It only links the files of the last flush.
            return JobKind::ordered;
        case kReadAhead:
        case kFetch:
        case kFetchForApplier:
        case kSearchHistory:
        case kReadHistory:
            return JobKind::read;
        case kSnapshot:
        case kBackup:
        case kWriteSnapshot:
        case kLeftovers:
        case kCollect:
        case kSweep:
        case kReadAudit:
        case kRecount:
        case kSortView:
        case kReadView:
            return JobKind::optional;
    }
    std::unreachable();
}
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
    kLookForStall,
    kViewsIdle
};
}  // namespace state_timer

}  // namespace raftbus
