// SPDX-License-Identifier: MPL-2.0
// audit_trail: tells who did what, from the log and from the files that outlive it.
//
// Owns: the questions, which are answered one after the other. Must not know: who asks.
#pragma once

#include <deque>

#include "actors/state_machine/trail_writer.hpp"
#include "storage/audit/records.hpp"
#include "storage/kv/work.hpp"

namespace raftbus {

class AuditTrail {
public:
    struct Ids {
        JobId write, read;
        TimerId gather;
    };
    AuditTrail(Context& context, Ids ids)
        : context_(context), ids_(ids), writer_(context, ids.write, ids.gather) {}

    // From now on records are written there. The files must outlive the node's jobs.
    void keep_in(TrailFiles& files) { writer_.keep_in(files); }
    // Begins to record a batch that has just been applied.
    void applied(const Batch& batch, const OutcomeNotes& notes);
    // Records the next part of that batch. Returns true when nothing is left; until then the state
    // must not change.
    bool record(const OutcomeNotes& notes, Work& work);
    // The state is about to be replaced: the rest of the batch becomes a gap.
    void abandon() { recording_.reset(); }
    // Hands what has gathered to a job.
    void write() { writer_.write(); }
    TrailWriter& writer() { return writer_; }
    bool backlogged() const { return writer_.backlogged(); }

    void on(const ReadAudit& query, LogIndex applied);
    // False: another part has asked for it. `notes`: null while the state cannot be read.
    bool on(const LogRead& read, const OutcomeNotes* notes);
    void on_timer(TimerId id) { writer_.on_timer(id); }
    // False: the job is another part's.
    bool on_job_done(JobId id);

private:
    struct Question {
        ReadAudit query;
        LogIndex applied;  // when it came: the log is committed up to there
    };

    void ask_log();
    void read_before(LogIndex first);
    void answer(AuditRead page);

    Context& context_;
    const Ids ids_;
    std::deque<Question> questions_;   // bounded by the gateway; the first is under way
    std::shared_ptr<AuditRead> page_;  // that a job reads from the files
    TrailWriter writer_;
    std::optional<BatchRecords> recording_;  // the batch whose records are not all written yet
};

}  // namespace raftbus
