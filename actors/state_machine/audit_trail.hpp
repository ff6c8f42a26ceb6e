// SPDX-License-Identifier: MPL-2.0
// audit_trail: tells who did what, from the log and from the files that outlive it.
//
// Owns: the records that wait for those files, and the questions, which are answered one after the
// other. The state machine calls write() before each flush, and its jobs run in order: so records
// are durable before the log can lose their entries. Must not know: who asks.
#pragma once

#include <deque>

#include "actors/timer.hpp"
#include "storage/audit/files.hpp"
#include "storage/commands/outcome_notes.hpp"

namespace raftbus {

class AuditTrail {
public:
    struct Ids {
        JobId write, read;
        TimerId gather;
    };
    AuditTrail(Context& context, Ids ids)
        : context_(context), ids_(ids), gather_(context, ids.gather) {}

    // From now on records are written there. The files must outlive the node's jobs.
    void keep_in(AuditFiles& files);
    void applied(const Batch& batch, const OutcomeNotes& notes);
    // Hands what has gathered to a job.
    void write();

    void on(const ReadAudit& query, LogIndex applied);
    // False: another part has asked for it. `notes`: null while the state cannot be read.
    bool on(const LogRead& read, const OutcomeNotes* notes);
    void on_timer(TimerId id);
    // False: the job is another part's.
    bool on_job_done(JobId id);

private:
    struct Question {
        ReadAudit query;
        LogIndex applied;  // when it came: the log is committed up to there
    };
    struct Writing {
        std::string lines;
        Status done = Done{};
    };

    void ask_log();
    void read_before(LogIndex first);
    void answer(AuditRead page);
    void report(const Status& status);

    Context& context_;
    const Ids ids_;
    std::deque<Question> questions_;   // bounded by the gateway; the first is under way
    std::shared_ptr<AuditRead> page_;  // that a job reads from the files

    AuditFiles* files_ = nullptr;
    std::string lines_;      // gathered,
    LogIndex first_, last_;  // of these revisions; `first_` is 0 if there are none
    Timer gather_;
    std::deque<std::shared_ptr<Writing>> writing_;
    std::uint64_t writing_bytes_ = 0;
    bool failing_ = false;  // the log has said so
};

}  // namespace raftbus
