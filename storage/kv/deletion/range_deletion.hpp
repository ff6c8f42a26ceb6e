// SPDX-License-Identifier: MPL-2.0
// range_deletion: the command that deletes a whole range and does nothing else. If it takes several
// turns, it may leave the rest of its keys to a LongDeletion, and so let its batch continue.
//
// The number of deleted keys is known only at the end. It therefore enters the digest later, and
// the session remembers an outcome whose size does not depend on it.
#pragma once

#include "storage/kv/commands/command.hpp"
#include "storage/kv/commands/transaction.hpp"
#include "storage/kv/deletion/range_erasure.hpp"

namespace raftbus {

// Returns the outcome for the client, and the equivalent one for its session.
Transacted deletion_outcome(std::uint64_t revision, std::uint64_t deleted);
Transacted remembered_deletion_outcome(std::uint64_t revision, std::uint64_t deleted);

class RangeDeletion final : public CommandExecution {
public:
    // Returns true if the transaction is such a command.
    static bool executes(const Transaction& transaction, const KvParts& parts);
    static bool executes(const Command& command, const KvParts& parts) {
        return command.kind == CommandKind::transaction &&
               executes(read_transaction(command.value).value(), parts);
    }

    // The command's bytes and `keys` must outlive this object.
    RangeDeletion(const Command& command, const Transaction& transaction, KeyWriter& keys);

    // The outcome of a detached deletion has `deleting` set, and no reply.
    std::optional<CommandOutcome> go_on(Work& work) override;
    // Returns what the session remembers. Call it after go_on() has returned an outcome.
    Transacted remembered() const;

private:
    Transacted detach();

    const Command command_;
    KeyWriter& keys_;
    std::unique_ptr<RangeErasure> erasure_;  // Null once the deletion is detached.
};

}  // namespace raftbus
