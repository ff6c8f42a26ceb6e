// SPDX-License-Identifier: MPL-2.0
// snapshot_receiver: a snapshot that is being received from the leader. Jobs write its pieces.
//
// Owns: the pieces that have arrived, in order and without gaps, in files of the state's own.
// Sends: SnapshotWritten (replicator). Must not know: which node sends them, when the snapshot is
// installed.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "actors/state_machine/ids.hpp"
#include "storage/kv/snapshot.hpp"

namespace raftbus {

class SnapshotReceiver {
public:
    // Jobs call it.
    using Receive = std::function<std::unique_ptr<IncomingSnapshot>()>;
    // A further piece is dropped like a lost message. A leader has only four in flight, but repeats
    // them while a slow disk does not answer.
    static constexpr std::size_t kWaitingMax = 16;

    SnapshotReceiver(Context& context, Receive receive);

    // Stores the piece if it is the next one of the snapshot that is being received, or the first
    // one of another. The answer follows in on_job_done().
    void take(const WriteSnapshot& piece, const Envelope& envelope);
    // Returns false if the disk has no space for the snapshot.
    bool on_job_done();
    bool idle() const { return waiting_.empty(); }

    // Logs why a snapshot is of no use, unless the snapshot before it failed in the same way.
    void complain(const std::string& why) {
        if (std::exchange(complaint_, why) != why) context_.log(LogLevel::error, why);
    }
    void installed() { complaint_.clear(); }

    // Hands over the snapshot if it is complete; null if it is not. The receiver must be idle.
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

    Context& context_;
    const std::shared_ptr<Files> files_;  // Only jobs use it, unless the receiver is idle.
    std::deque<std::shared_ptr<Job>> waiting_;
    Progress progress_;      // The result of the last job.
    std::string complaint_;  // the last one that was logged
};

}  // namespace raftbus
