// SPDX-License-Identifier: MPL-2.0
// open_snapshot: a snapshot of the flushed state that is being read, for a peer or for a backup.
//
// Owns: the snapshot and its name; the background jobs that make it and read a piece of it; the
// timer that closes it when it is no longer read. Must not know: who reads it.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "actors/state_machine/jobs.hpp"
#include "actors/timer.hpp"
#include "storage/kv/history/history_damage.hpp"
#include "storage/kv/state.hpp"

namespace raftbus {

class OpenSnapshot {
public:
    // Nothing else uses the optional job and the timer.
    struct Means {
        JobId job;
        TimerId idle_timer;
    };
    enum class Made : std::uint8_t { done, no_room, damaged };
    struct Piece {
        SharedBytes bytes;
        std::uint32_t crc = 0;
    };
    static constexpr Duration kClosedAfter = std::chrono::seconds(30);  // without a read

    OpenSnapshot(Context& context, TimerTable& timers, StateJobs& jobs, KvSnapshots& state,
                 Means means);

    bool is_open() const { return snapshot_ != nullptr; }
    // Of the last one that was made.
    const SnapshotName& name() const { return name_; }

    // Closes it, and makes a new one in the background. CHECKs that none is being made.
    void make(const SnapshotOptions& options, std::function<void(Made)> done);
    bool making() const { return making_ != nullptr; }

    // Reads a piece in the background. CHECKs that it is open, and that none is being read.
    // `done` gets nullopt if the state is damaged; the snapshot is closed then.
    void read(std::uint64_t offset, std::uint64_t bytes_max,
              std::function<void(std::optional<Piece>)> done);
    bool reading() const { return reading_ != nullptr; }

    // A job removes its files, which may be gigabytes that the state has replaced meanwhile.
    void close();
    // The state is damaged: closes it, and makes the jobs under way fail.
    void drop();
    // Returns true if the last job has failed only because the history was damaged. That part of
    // the history is given up, so another snapshot may succeed.
    bool history_was_damaged() const { return history_was_damaged_; }
    // The segments of an open snapshot no longer belong to the state's history.
    void state_replaced() { of_current_state_ = false; }

private:
    // Shared with the thread that works on it, but for `dropped`.
    struct Job {
        SnapshotJob complete;
        std::shared_ptr<Snapshot> made;
        Piece piece;
        std::string damage;
        std::optional<HistoryDamaged> history_damage;
        bool dropped = false;

        // The damage that a dropped job has found is known already.
        JobOutcome outcome() const { return {.damage = dropped ? std::string() : damage}; }

        template <class Work>
        void run(const Work& work) {
            damage = damage_in([&] { history_damage = history_damage_in(work); });
        }
    };
    void complete(std::function<void(Made)> done);
    Made finish_making();
    std::optional<Piece> finish_reading();
    std::shared_ptr<Job> finish(std::shared_ptr<Job>& under_way);

    Context& context_;
    StateJobs& jobs_;
    KvSnapshots& state_;
    const Means means_;
    std::shared_ptr<Snapshot> snapshot_;  // null: closed
    SnapshotName name_;
    std::shared_ptr<Job> making_;
    std::shared_ptr<Job> reading_;
    bool history_was_damaged_ = false;
    bool of_current_state_ = false;
    Timer idle_;
};

}  // namespace raftbus
