// SPDX-License-Identifier: MPL-2.0
// flusher: decides when the state is flushed, and retries while the disk is full.
//
// Owns: the flush under way, and the requests that wait for a flush. Sends: Flushed (replicator).
// Must not know: what the state contains, how it is stored.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "actors/state_machine/pacer.hpp"
#include "actors/state_machine/snapshots/backup_reader.hpp"
#include "actors/state_machine/value_collector.hpp"
#include "messages/time_buckets.hpp"

namespace raftbus {

class Flusher {
public:
    // All references must outlive the flusher.
    Flusher(Context& context, KvFlushing& state, Pacer& pacer, BackupReader& backups,
            ValueCollector& collector)
        : context_(context),
          state_(state),
          pacer_(pacer),
          backups_(backups),
          collector_(collector) {}

    // Requests a flush of everything that is applied. The Flushed message carries `ask`.
    void request(std::uint64_t ask) { asks_.push_back(ask); }
    // Requests a flush unless one is already requested or under way.
    void request_unless_pending() {
        if (asks_.empty() && idle()) request(0);
    }
    // Continues to prepare a flush, or begins a due one if `may_begin` is true. Returns the job
    // once it is ready, and otherwise an empty function. Call it after every burst.
    std::function<void()> prepare(bool may_begin);
    // Ends the job. Returns the damage that it found, or an empty string. A flush is not reported
    // if the state has been found `damaged` meanwhile.
    std::string finish(bool damaged);
    // Moves the requests of a postponed flush to the state that has just been installed.
    void state_replaced();
    // Frees, in the background, the memory that a flush or an installation has left.
    void release_memory();
    void send_flushed(std::uint64_t ask);
    void on_timer(TimerId timer);

    bool idle() const { return std::holds_alternative<Idle>(phase_); }
    bool postponed() const { return postponed_; }
    // Returns how long the successful flushes took to write.
    const TimeBuckets& times() const { return times_; }

private:
    struct Idle {};
    struct Preparing {};  // Preparation may take several turns.
    struct Writing {
        std::shared_ptr<std::string> damage;  // The job writes it; empty if it found none.
        Moment begun;
    };

    bool begin();
    void postpone();

    Context& context_;
    KvFlushing& state_;
    Pacer& pacer_;
    BackupReader& backups_;
    ValueCollector& collector_;
    std::variant<Idle, Preparing, Writing> phase_;
    bool postponed_ = false;  // The last flush found the disk full; the next one repeats it.
    Timer retry_{context_, state_timer::kFlushRetry};  // No flush begins while this timer runs.
    Timer deletions_{context_,
                     state_timer::kFlushDeletions};  // It runs while a flush would free space.
    std::vector<std::uint64_t> asks_;                // These requests wait for the next flush.
    std::vector<std::uint64_t> asks_in_flush_;       // The current or postponed flush covers these.
    TimeBuckets times_;
};

}  // namespace raftbus
