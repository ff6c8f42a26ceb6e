// SPDX-License-Identifier: MPL-2.0
// records: who did what in a batch.
//
// The records report only what took effect. Writes that were denied or repeated, or whose condition
// failed, are reported separately as refusals.
// Must not know: where the records go.
#pragma once

#include <deque>
#include <vector>

#include "messages/auth/messages.hpp"
#include "messages/raft/batch.hpp"
#include "storage/commands/command.hpp"
#include "storage/kv/metadata/change_history.hpp"

namespace raftbus {

class BatchAudit {
public:
    explicit BatchAudit(Batch batch);

    // The next three methods return one record of the batch.
    AuditRecord record_of(const Change& change) const;
    // The command must change the keyring, a quota, a setting or the user's machine.
    AuditRecord record_of_command(LogIndex index) const;
    // Returns nullopt unless the batch is a configuration. That record is the batch's last one.
    std::optional<AuditRecord> record_of_configuration() const;

    // Produces the records of a batch that was applied, from its outcome notes, until `use` returns
    // false. A few thousand records may follow then. Most records before `from` are left out.
    void each_record(const OutcomeNotes& notes, LogIndex from,
                     const std::function<bool(AuditRecord)>& use) const;
    // Produces one record for each refused write of a batch that was applied, until `use` returns
    // false. Its `what` is "else" for a transaction whose conditions failed, and otherwise
    // "refused".
    void each_refusal(const OutcomeNotes& notes, const std::function<bool(AuditRecord)>& use) const;

private:
    const Command& command_at(LogIndex index) const {
        return commands_.at(index.distance_from(batch_.header.first));
    }

    Batch batch_;
    std::vector<Command> commands_;  // They point into the batch. An unreadable one is a no-op.
};

// Says that this node knows nothing of these revisions.
AuditRecord audit_gap(LogIndex first, LogIndex last);
// A gap matches every key and name.
bool matches(const AuditRecord& record, const ReadAudit& query);

}  // namespace raftbus
