// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/deletion/long_deletion.hpp"

#include "storage/kv/deletion/range_deletion.hpp"

namespace raftbus {

LongDeletion::LongDeletion(std::unique_ptr<RangeErasure> erasure, const Command& command,
                           const KeyWriter& keys, std::uint64_t overtaking_bytes_max)
    : erasure_(std::move(erasure)),
      traceparent_(command.traceparent),
      session_(command.session),
      seq_(command.seq),
      began_(keys.parts.progress.clock),
      keys_(keys.target, keys.parts),
      conflicts_(erasure_->range(), command, keys.parts),
      pinned_(keys.parts.past.wants_any(erasure_->range())),
      overtaking_bytes_max_(overtaking_bytes_max) {
    keys_.begin(keys.revision(), traceparent_);
}

std::optional<Transacted> LongDeletion::go_on(Work& work) {
    KvParts& parts = keys_.parts;
    erased_ = erased_ || erasure_->go_on(keys_, work);
    if (!erased_ || !deferred_.pass_on(parts.past, parts.history, work)) return std::nullopt;
    const std::uint64_t deleted = erasure_->erased();
    parts.deleted_counts.add(began_, deleted);
    if (seq_)
        parts.sessions.amend(session_, seq_, remembered_deletion_outcome(revision(), deleted));
    return deletion_outcome(revision(), deleted);
}

}  // namespace raftbus
