// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/deletion/range_deletion.hpp"

#include "messages/raft/versions.hpp"
#include "storage/kv/deletion/long_deletion.hpp"

namespace raftbus {

Transacted deletion_outcome(std::uint64_t revision, std::uint64_t deleted) {
    client::TxnReplyWriter reply;
    reply.erased_many(revision, deleted);
    return reply.finish();
}

// The reply ends with the number, and msgpack allows the widest form of an integer for any value.
Transacted remembered_deletion_outcome(std::uint64_t revision, std::uint64_t deleted) {
    std::string reply(deletion_outcome(revision, UINT64_MAX).reply.view());
    reply.resize(reply.size() - kBigEndianBytes);
    append_big_endian(reply, deleted);
    return {SharedBytes::own(std::move(reply))};
}

bool RangeDeletion::executes(const Transaction& transaction, const KvParts& parts) {
    return parts.version >= kKnowsLongDeletions && transaction.alone &&
           transaction.conditions.empty() && transaction.then.size() == 1 &&
           transaction.then[0].kind == StepKind::erase_range && transaction.then[0].limit == 0;
}

RangeDeletion::RangeDeletion(const Command& command, const Transaction& transaction,
                             KeyWriter& keys)
    : command_(command),
      keys_(keys),
      erasure_(std::make_unique<RangeErasure>(
          KeyInterval::of(transaction.then[0].key, transaction.then[0].end), 0, keys, 0)) {}

std::optional<CommandOutcome> RangeDeletion::go_on(Work& work) {
    const KvParts& parts = keys_.parts;
    if (parts.detaches && !parts.deletion && erasure_->erased() > 0 &&
        erasure_->erased() >= parts.detaches->detach_after_keys) {
        const std::optional<bool> keys_left = erasure_->announce(keys_, work);
        if (!keys_left) return std::nullopt;
        if (*keys_left) return detach();
    }
    if (!erasure_->go_on(keys_, work)) return std::nullopt;
    keys_.parts.deleted_counts.add(parts.progress.clock, erasure_->erased());
    return deletion_outcome(keys_.revision(), erasure_->erased());
}

Transacted RangeDeletion::detach() {
    KvParts& parts = keys_.parts;
    keys_.tell_detached(erasure_->range());
    parts.deletion = std::make_shared<LongDeletion>(std::move(erasure_), command_, keys_,
                                                    parts.detaches->overtaking_bytes_max);
    return {.deleting = keys_.revision()};
}

Transacted RangeDeletion::remembered() const {
    return remembered_deletion_outcome(keys_.revision(), erasure_ ? erasure_->erased() : 0);
}

}  // namespace raftbus
