// SPDX-License-Identifier: MPL-2.0
// long_deletion: the rest of a range deletion, which runs beside the commands that follow it.
//
// Only commands without a conflict overtake the deletion, so the state ends as if the deletion had
// been completed first. Each node therefore decides for itself whether and when it detaches a
// deletion from its batch. Nothing is flushed meanwhile, so a restart simply applies it again.
//
// Owns: the deletion, and the bound on what may overtake it. Must not know: actors, reads.
#pragma once

#include "storage/kv/deletion/conflicts.hpp"
#include "storage/kv/deletion/deferred_records.hpp"
#include "storage/kv/deletion/range_erasure.hpp"

namespace raftbus {

class LongDeletion {
public:
    // Takes over an erasure that was announced. `keys` is the writer of `command`.
    LongDeletion(std::unique_ptr<RangeErasure> erasure, const Command& command,
                 const KeyWriter& keys, std::uint64_t overtaking_bytes_max);

    // Returns the outcome when the deletion is complete.
    std::optional<Transacted> go_on(Work& work);

    std::uint64_t revision() const { return keys_.revision(); }
    WallTime began() const { return began_; }
    const KeyInterval& range() const { return erasure_->range(); }
    const Conflicts& conflicts() const { return conflicts_; }

    // Returns true if the deletion adds records to the pinned past, which is then incomplete.
    bool pinned() const { return pinned_; }
    // Takes the record of a later command. Returns a copy like DeferredRecords::add().
    ChangeRecord defer(const ChangeRecord& record, bool pinned) {
        return deferred_.add(record, pinned);
    }
    // Counts the memory of a later command.
    void overtaken_by(std::uint64_t bytes) { overtaking_bytes_ += bytes; }
    // Returns true if later commands have passed, and three quarters of their memory are left.
    bool may_pause() const {
        return overtaking_bytes_ > 0 &&
               overtaking_bytes_ + deferred_.bytes() < overtaking_bytes_max_ / 4;
    }
    bool full() const { return overtaking_bytes_ + deferred_.bytes() >= overtaking_bytes_max_; }

    // A batch calls wait() when it cannot continue before the deletion is complete.
    void wait() { awaited_ = true; }
    bool awaited() const { return awaited_; }

private:
    const std::unique_ptr<RangeErasure> erasure_;
    const std::string traceparent_;
    const std::uint64_t session_, seq_;
    const WallTime began_;
    KeyWriter keys_;
    const Conflicts conflicts_;
    const bool pinned_;
    DeferredRecords deferred_;
    const std::uint64_t overtaking_bytes_max_;
    std::uint64_t overtaking_bytes_ = 0;
    bool erased_ = false;  // All keys are gone, and only deferred records are left.
    bool awaited_ = false;
};

}  // namespace raftbus
