// SPDX-License-Identifier: MPL-2.0
// long_deletion: the rest of a range deletion, which runs beside the steps and commands after it.
//
// Invariant: the state ends as if the deletion had been completed first. Each node therefore
// decides for itself whether and when it detaches a deletion from its batch. Nothing is flushed
// meanwhile, so a restart simply applies the deletion again.
//
// The number of deleted keys is known only at the end. It enters the digest later, and takes a
// fixed number of bytes in the reply, which the command's session remembers.
//
// Owns: the deletion, and the bound on what may overtake it. Must not know: actors, reads.
#pragma once

#include <unordered_map>

#include "storage/kv/apply/conflicts.hpp"
#include "storage/kv/apply/range_erasure.hpp"
#include "storage/old/old_rules.hpp"

namespace raftbus {

class ValueIndex;

// Returns true if the transaction's unlimited range deletions may be detached under these rules.
// Its reply is then not part of the digest, whether or not a node detaches them.
bool may_detach_deletions(const Transaction& transaction, const OldRules& old);

// Writes the number of deleted keys into the eight bytes of the reply that end at `end`.
Transacted with_deleted_count(const Transacted& outcome, std::size_t end, std::uint64_t deleted);

class LongDeletion {
public:
    // Takes over an erasure that was announced. `keys` is the writer of `command`.
    LongDeletion(std::shared_ptr<RangeErasure> erasure, const Command& command,
                 const KeyWriter& keys);
    LongDeletion(const LongDeletion&) = delete;
    LongDeletion& operator=(const LongDeletion&) = delete;

    // The command has ended with this outcome, which lacks only the count that ends at `count_end`.
    void set_outcome(Transacted outcome, std::size_t count_end);
    // Returns the outcome when the deletion is complete. Its reply is empty if the command has not
    // ended. `changes` may be null.
    std::optional<Transacted> go_on(ChangeSink* changes, Work& work);

    std::uint64_t revision() const { return keys_.revision(); }
    // Returns true if a batch of that time needs a count that the deletion does not have yet.
    bool owes_count_at(WallTime clock) const {
        return !counted_ && DeletedCounts::is_due(began_, clock);
    }
    const KeyInterval& range() const { return erasure_->range(); }
    // Returns true if the command repeats the deletion's command. Its outcome follows with that
    // one.
    bool is_retry(const Command& command, const commands::Action& action) const;
    // Returns true if the deleted values fill most of that value file. The first answer stays.
    bool vacates(FileNumber file, const ValueIndex& index);

    // ---- overtaking. False means that the caller asks again in a later turn.

    // These two methods remove the keys of the range that the command names, and those of the
    // leases that are due.
    bool make_way_for(const Command& command, const commands::Action& action, Work& work);
    bool make_way_for_due_leases(Work& work);
    // Returns false if the batch must wait, because the later commands have used up their memory.
    bool has_room();
    // Removes one key now. RangeErasure::take() explains the result.
    bool take(std::string_view key) { return erasure_->take(key, keys_); }

    // Counts the memory of a later command.
    void overtaken_by(std::uint64_t bytes) {
        overtaking_bytes_ += bytes;
        pauses_left_ = kPausesPerCommand;
    }
    // Returns true if later commands have just passed, and three quarters of their memory are left.
    bool may_pause() const { return pauses_left_ > 0 && bytes() < bytes_max() / 4; }
    // A batch calls wait() when it cannot continue before the deletion is complete.
    void wait() { awaited_ = true; }
    bool awaited() const { return awaited_; }

private:
    static constexpr std::uint32_t kPausesPerCommand = 16;

    bool has_own_number(const Command& command) const {
        return seq_ && command.seq == seq_ && command.session == session_;
    }
    bool take_keys_of_lease(std::uint64_t id, Work& work);
    std::uint64_t bytes() const;
    std::uint64_t bytes_max() const { return keys_.parts.deletion_limits.overtaking_bytes_max; }

    const std::shared_ptr<RangeErasure> erasure_;
    const std::string traceparent_;
    const std::uint64_t session_, seq_;  // Those of the deletion's command.
    const WallTime began_;
    KeyWriter keys_;
    std::optional<Transacted> outcome_;
    std::size_t count_end_ = 0;
    Leases::Deadline cleared_leases_;  // The leases up to this one have no key left to take.
    std::unordered_map<FileNumber, bool> vacates_;  // The answers of vacates().
    std::uint64_t overtaking_bytes_ = 0;
    std::uint32_t pauses_left_ = 0;  // A pause may precede this many further steps.
    bool counted_ = false;           // DeletedCounts has the count.
    bool awaited_ = false;
};

}  // namespace raftbus
