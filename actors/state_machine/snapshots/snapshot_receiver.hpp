// SPDX-License-Identifier: MPL-2.0
// snapshot_receiver: a snapshot that is being received from the leader. Jobs write its pieces.
//
// Owns: the pieces that have arrived, in order and without gaps, in files of the state's own.
// Sends: SnapshotWritten (replicator). Must not know: which node sends them, when the snapshot is
// installed.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "actors/state_machine/jobs.hpp"
#include "storage/kv/snapshot.hpp"

namespace raftbus {

class SnapshotReceiver {
public:
    // Jobs call it.
    using Receive = std::function<std::unique_ptr<IncomingSnapshot>()>;
    // A further piece is dropped like a lost message. A leader has only four in flight, but repeats
    // them while a slow disk does not answer.
    static constexpr std::size_t kWaitingMax = 16;

    // `on_no_space` is called when a piece has been declined because the disk is full.
    SnapshotReceiver(Context& context, StateJobs& jobs, Receive receive,
                     std::function<void()> on_no_space);

    // Stores the piece if it is the next one of the snapshot that is being received, or the first
    // one of another. The answer follows when the piece is written.
    void take(const WriteSnapshot& piece, const Envelope& envelope);

    // Logs why a snapshot is of no use, unless the snapshot before it failed in the same way.
    void complain(const std::string& why) {
        if (std::exchange(complaint_, why) != why) context_.log(LogLevel::error, why);
    }
    void installed() { complaint_.clear(); }

    // Hands over the snapshot if it is complete; null if it is not. No piece may be waiting.
    std::unique_ptr<IncomingSnapshot> hand_over(const SnapshotName& snapshot);

    // In bytes; 0 if none is being received.
    std::uint64_t size() const { return progress_.name.size; }
    std::uint64_t received() const { return progress_.received; }

private:
    struct Progress {
        SnapshotName name;
        std::uint64_t received = 0;
    };
    struct Files;
    struct Job;

    JobOutcome end_write(const Job& job);

    Context& context_;
    StateJobs& jobs_;
    const std::function<void()> on_no_space_;
    const std::shared_ptr<Files> files_;  // Only jobs use it while pieces are waiting.
    std::size_t waiting_ = 0;             // The number of pieces whose jobs have not ended.
    Progress progress_;                   // The result of the last job.
    std::string complaint_;               // the last one that was logged
};

}  // namespace raftbus
