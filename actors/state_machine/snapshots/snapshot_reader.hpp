// SPDX-License-Identifier: MPL-2.0
// snapshot_reader: reads a snapshot of the state piece by piece, for peers that the leader sends it
// to.
//
// Owns: the one snapshot that is being sent, made at the first request and dropped when there has
// been none for a while; the requests that wait. Files are read in the background.
// Must not know: how a peer gets the pieces.
// Sends: SnapshotRead (replicator).
#pragma once

#include <deque>
#include <string>
#include <utility>

#include "actors/state_machine/snapshots/open_snapshot.hpp"

namespace raftbus {

class SnapshotReader {
public:
    SnapshotReader(Context& context, TimerTable& timers, StateJobs& jobs, KvSnapshots& state)
        : context_(context),
          state_(state),
          snapshot_(context, timers, jobs, state,
                    {state_job::kSnapshot, state_timer::kSnapshotIdle}) {}

    void on(const ReadSnapshot& read);
    // The state is damaged: drops the snapshot and the requests. The leader asks again.
    void drop();
    void state_replaced() { snapshot_.state_replaced(); }
    // For a disk that is short of space: an open snapshot keeps the files of deleted keys.
    void close_if_idle() {
        if (context_.now() - asked_at_ >= kIdleAfter) drop();
    }

private:
    static constexpr Duration kIdleAfter = std::chrono::seconds(3);

    void work();
    void made(OpenSnapshot::Made result);
    void piece_read(std::optional<OpenSnapshot::Piece> piece);

    Context& context_;
    const KvView& state_;
    OpenSnapshot snapshot_;
    bool with_history_ = false;  // The snapshot includes a history.
    std::deque<ReadSnapshot> waiting_;
    Moment asked_at_;     // for the last piece
    LogIndex wanted_;     // the snapshot that is being made has to cover this
    SnapshotRead reply_;  // for the piece that is being read, without its bytes
};

}  // namespace raftbus
