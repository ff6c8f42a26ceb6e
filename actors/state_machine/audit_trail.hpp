// SPDX-License-Identifier: MPL-2.0
// audit_trail: tells who did what, from the log and from the files that outlive it.
//
// Owns: the questions, which are answered one after the other. Must not know: who asks.
#pragma once

#include <deque>

#include "actors/state_machine/ids.hpp"
#include "actors/state_machine/trail_writer.hpp"
#include "storage/audit/records.hpp"
#include "storage/kv/work.hpp"

namespace raftbus {

class AuditTrail {
public:
    explicit AuditTrail(Context& context) : context_(context) {}

    // Begins to record a batch that has just been applied.
    void applied(const Batch& batch, const OutcomeNotes& notes);
    // Records the next part of that batch. Returns true when nothing is left; until then the state
    // must not change.
    bool record(const OutcomeNotes& notes, Work& work);
    // The state is about to be replaced: the rest of the batch becomes a gap.
    void abandon() { recording_.reset(); }
    TrailWriter& writer() { return writer_; }

    void on(const ReadAudit& query, LogIndex applied);
    // False: another part has asked for it. `notes`: null while the state cannot be read.
    bool on(const LogRead& read, const OutcomeNotes* notes);
    void on_page_read() { answer(std::move(*page_)); }

private:
    struct Question {
        ReadAudit query;
        LogIndex applied;  // when it came: the log is committed up to there
    };

    void ask_log();
    void read_before(LogIndex first);
    void answer(AuditRead page);

    Context& context_;
    std::deque<Question> questions_;   // bounded by the gateway; the first is under way
    std::shared_ptr<AuditRead> page_;  // that a job reads from the files
    TrailWriter writer_{context_, state_job::kWriteAudit, state_timer::kGatherAudit};
    std::optional<BatchRecords> recording_;  // the batch whose records are not all written yet
};

}  // namespace raftbus
