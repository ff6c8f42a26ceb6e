// SPDX-License-Identifier: MPL-2.0
// trail_writer: gathers lines about what was applied, and has another thread add them to files.
//
// Owns: the lines that wait. The state machine calls write() before each flush, and its jobs run in
// order: so lines are durable before the log can lose their entries. Must not know: what they say.
#pragma once

#include <deque>

#include "actors/state_machine/jobs.hpp"
#include "actors/timer.hpp"
#include "storage/audit/files.hpp"

namespace raftbus {

class TrailWriter {
public:
    TrailWriter(Context& context, TimerTable& timers, StateJobs& jobs, JobId job, TimerId gather)
        : context_(context),
          jobs_(jobs),
          job_(job),
          gather_(timers, gather, [this] { write_if_idle(); }) {}

    // From now on lines are written there. The files must outlive the node's jobs.
    void keep_in(TrailFiles& files);
    // Null: there are none.
    TrailFiles* files() const { return files_; }
    // False without files, and for a batch that is applied again after a start.
    bool wants(const BatchHeader& batch) const { return files_ && batch.first > last_; }
    // The last revision that was added.
    LogIndex last() const { return last_; }
    // The number of gaps that a snapshot or a failed write has begun since keep_in().
    std::uint64_t gaps() const { return gaps_; }
    // The number of revisions that were added after the last one that is written.
    std::uint64_t lag() const {
        return last_.distance_from(written_) - (skipped_ - skipped_written_);
    }
    // The size from which the lines of one batch should be handed over with add_part().
    static constexpr std::size_t kPartBytes = 1 << 20;
    // Call it before the lines of each batch. It abandons the parts of a batch that never ended.
    void begin_batch() {
        if (!held_) part_bytes_ = 0;
    }
    // Takes some lines of a batch that it wants; add() takes the rest.
    void add_part(const BatchHeader& batch, std::string_view lines, std::string_view head = {});
    // Takes the last lines of a batch that it wants. `head` comes first if they begin a write.
    void add(const BatchHeader& batch, std::string_view lines, std::string_view head = {});
    // A long deletion continues this batch, of which add_part() has taken some lines. Until
    // release(), add_late() takes the deletion's lines, and all other lines wait in memory.
    void hold(const BatchHeader& batch) { held_ = Held{batch}; }
    bool holding() const { return held_.has_value(); }
    std::uint64_t held_bytes() const { return held_ ? held_->bytes : 0; }
    void add_late(std::string_view lines);
    void release();
    // Drops the waiting lines, whose revisions become a gap.
    void abandon() { held_.reset(); }

    // True while the disk is so far behind that no further batch should be applied.
    bool backlogged() const { return writing_bytes_ > kWritingBytesMax; }
    static constexpr std::uint64_t kWritingBytesMax = 8 << 20;
    // Hands what has gathered to a job.
    void write();
    // Adds a mark that the files have every change up to that time. Returns false, and adds
    // nothing, in the middle of a batch.
    bool mark_complete(WallTime until);
    // Writes all lines that are not in the files yet. Call it after the node's threads have ended,
    // with the files behind those of keep_in().
    Status finish(TrailFiles& files, WallTime now);

private:
    struct Writing {
        TrailPiece piece;
        std::optional<Status> done;  // set by the job
        std::uint64_t skipped = 0;   // The value of skipped_ at the end of the piece.
        bool is_mark() const { return piece.first > piece.last; }
    };
    // The arguments of a call of add() or add_part() that waits.
    struct Waiting {
        BatchHeader batch;
        std::string lines, head;
        bool part = false;
    };
    struct Held {
        BatchHeader batch;
        std::vector<Waiting> waiting = {};
        std::uint64_t bytes = 0;
    };

    void defer(Waiting waiting);
    void submit_part(const BatchHeader& batch, std::string lines);
    void submit(TrailPiece piece, WallTime time);
    void write_if_idle();
    JobOutcome end_write();
    void report(const Status& status);

    Context& context_;
    StateJobs& jobs_;
    const JobId job_;
    TrailFiles* files_ = nullptr;
    std::string lines_;             // gathered,
    LogIndex first_, last_;         // of these revisions; `first_` is 0 if there are none
    std::uint64_t part_bytes_ = 0;  // of the current batch, handed over by add_part()
    LogIndex written_;              // The last revision of the last successful write.
    // The indexes that jumps have skipped up to last_, and up to written_.
    std::uint64_t skipped_ = 0, skipped_written_ = 0;
    std::uint64_t gaps_ = 0;
    std::optional<Held> held_;
    Timer gather_;
    std::deque<std::shared_ptr<Writing>> writing_;
    std::uint64_t writing_bytes_ = 0;
    bool failing_ = false;  // the log has said so
};

}  // namespace raftbus
