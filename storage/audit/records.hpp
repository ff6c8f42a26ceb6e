// SPDX-License-Identifier: MPL-2.0
// records: who did what in a batch, told from the log and its outcome notes.
//
// Only what took effect is told: no write that was denied, repeated, or whose condition failed.
// Must not know: where the records go.
#pragma once

#include <deque>

#include "messages/auth/messages.hpp"
#include "messages/raft/batch.hpp"
#include "storage/kv/commands/change_history.hpp"
#include "storage/kv/commands/command.hpp"

namespace raftbus {

// Produces the records of a batch that was applied, in order. A batch can have millions of records,
// so the caller may stop and resume.
class BatchRecords {
public:
    // Receives a record, and returns false to ask for a stop. A few thousand records may follow.
    using Use = std::function<bool(AuditRecord)>;

    // Most records before the revision `from` are left out.
    BatchRecords(Batch batch, const OutcomeNotes& notes, LogIndex from = {});

    const BatchHeader& header() const { return batch_.header; }
    // Returns true once all records have been produced.
    bool resume(const OutcomeNotes& notes, const Use& use);

private:
    const Batch batch_;
    std::vector<Author> authors_;     // of each command
    std::deque<AuditRecord> others_;  // the remaining records that describe no change of a key
    ChangePosition next_;             // the first change of a key that has no record yet
};

// Says that this node knows nothing of these revisions.
AuditRecord audit_gap(LogIndex first, LogIndex last);
// A gap matches every key and name.
bool matches(const AuditRecord& record, const ReadAudit& query);

}  // namespace raftbus
