// SPDX-License-Identifier: MPL-2.0
// flusher: decides when the state is flushed, and retries while the disk is full.
//
// Owns: the flush under way, and the requests that wait for a flush. Sends: Flushed (replicator).
// Must not know: what the state contains, how it is stored.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "actors/state_machine/jobs.hpp"
#include "actors/state_machine/pacer.hpp"
#include "actors/state_machine/snapshots/flush_readers.hpp"
#include "actors/state_machine/state_condition.hpp"
#include "actors/state_machine/value_collector.hpp"
#include "base/time_buckets.hpp"

namespace raftbus {

class Flusher {
public:
    // All references must outlive the flusher.
    Flusher(Context& context, TimerTable& timers, StateJobs& jobs, KvFlushing& state,
            const StateCondition& condition, Pacer& pacer, FlushReaders& readers,
            ValueCollector& collector)
        : context_(context),
          jobs_(jobs),
          state_(state),
          condition_(condition),
          pacer_(pacer),
          readers_(readers),
          collector_(collector),
          retry_(timers, state_timer::kFlushRetry),
          deletions_(timers, state_timer::kFlushDeletions, [this] { request_unless_pending(); }) {}

    // Lowers the limits for the next flush by a random share. All nodes apply the same entries, so
    // equal limits would slow a quorum down at the same moment. Call it at the start.
    void draw_limits();
    // Requests a flush of everything that is applied. The Flushed message carries `ask`.
    void request(std::uint64_t ask) { asks_.push_back(ask); }
    // Requests a flush unless one is already requested or under way.
    void request_unless_pending() {
        if (asks_.empty() && idle()) request(0);
    }
    // Continues to prepare a flush, or begins a due one if `may_begin` is true. Returns the job
    // once it is ready. Call it after every burst.
    std::optional<StateJob> prepare(bool may_begin);
    // Moves the requests of a postponed flush to the state that has just been installed.
    void state_replaced();
    // Frees, in the background, the memory that a flush or an installation has left.
    void release_memory();
    void send_flushed(std::uint64_t ask);

    bool idle() const { return std::holds_alternative<Idle>(phase_); }
    bool postponed() const { return postponed_; }
    // Returns how long the successful flushes took to write.
    const TimeBuckets& times() const { return times_; }

private:
    struct Idle {};
    // Preparation may take several turns.
    struct Preparing {
        StateToken token;  // The job takes it over.
    };
    struct Writing {
        Moment begun;
    };

    bool begin();
    void save_machine();
    void finish(bool damaged);
    void postpone();

    Context& context_;
    StateJobs& jobs_;
    KvFlushing& state_;
    const StateCondition& condition_;
    Pacer& pacer_;
    FlushReaders& readers_;
    ValueCollector& collector_;
    std::variant<Idle, Preparing, Writing> phase_;
    bool postponed_ = false;  // The last flush found the disk full; the next one repeats it.
    Timer retry_;             // No flush begins while this timer runs.
    Timer deletions_;         // It runs while a flush would free space.
    std::vector<std::uint64_t> asks_;           // These requests wait for the next flush.
    std::vector<std::uint64_t> asks_in_flush_;  // The current or postponed flush covers these.
    TimeBuckets times_;
};

}  // namespace raftbus
