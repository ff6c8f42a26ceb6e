// SPDX-License-Identifier: MPL-2.0
// records: who did what in a batch, told from the log and its outcome notes.
//
// Only what took effect is told: no write that was denied, repeated, or whose condition failed.
// Must not know: where the records go.
#pragma once

#include "messages/access/messages.hpp"
#include "messages/raft/batch.hpp"
#include "storage/commands/outcome_notes.hpp"

namespace raftbus {

// The records of a batch that was applied, in order. They may share the memory of its body.
std::vector<AuditRecord> audit_records(const Batch& batch, const OutcomeNotes& notes);
// Says that this node knows nothing of these revisions.
AuditRecord audit_gap(LogIndex first, LogIndex last);
// A gap matches every key and name.
bool matches(const AuditRecord& record, const ReadAudit& query);

}  // namespace raftbus
