// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/apply/long_deletion.hpp"

#include "storage/values/index.hpp"

namespace raftbus {

bool may_detach_deletions(const Transaction& transaction, const OldRules& old) {
    const auto deletes_all = [](const TransactionStep& step) {
        return step.kind == StepKind::erase_range && step.limit == 0;
    };
    const bool plain = transaction.alone && transaction.conditions.empty();
    return !(plain ? old.no_long_deletions : old.no_long_transactions) &&
           (std::ranges::any_of(transaction.then, deletes_all) ||
            std::ranges::any_of(transaction.otherwise, deletes_all));
}

Transacted with_deleted_count(const Transacted& outcome, std::size_t end, std::uint64_t deleted) {
    std::string reply(outcome.reply.view().substr(0, end - kBigEndianBytes));
    append_big_endian(reply, deleted);
    reply += outcome.reply.view().substr(end);
    return {SharedBytes::own(std::move(reply))};
}

LongDeletion::LongDeletion(std::shared_ptr<RangeErasure> erasure, const Command& command,
                           const KeyWriter& keys)
    : erasure_(std::move(erasure)),
      traceparent_(command.traceparent),
      session_(command.session),
      seq_(command.seq),
      began_(keys.parts.progress.clock),
      keys_(keys.late_writer(traceparent_)) {
    keys.parts.history.open_gap({range(), LogIndex(revision())});
}

void LongDeletion::set_outcome(Transacted outcome, std::size_t count_end) {
    outcome_ = std::move(outcome);
    count_end_ = count_end;
}

std::optional<Transacted> LongDeletion::go_on(ChangeSink* changes, Work& work) {
    keys_.tell_to(changes);
    if (pauses_left_ > 0) --pauses_left_;
    const bool done = erasure_->go_on(keys_, work);
    KvParts& parts = keys_.parts;
    const std::uint64_t counted_max = DeletedCounts::keys_max(parts.old);
    if (!counted_ && (done || erasure_->erased() >= counted_max)) {
        parts.deleted_counts.add(began_, std::min(erasure_->erased(), counted_max));
        counted_ = true;
    }
    if (!done) return std::nullopt;
    parts.history.close_gap();
    if (!outcome_) return Transacted();
    Transacted outcome = with_deleted_count(*outcome_, count_end_, erasure_->erased());
    if (seq_) parts.sessions.amend(session_, seq_, outcome);
    return outcome;
}

bool LongDeletion::is_retry(const Command& command, const commands::Action& action) const {
    const auto* transaction = std::get_if<Transaction>(&action);
    return has_own_number(command) && transaction &&
           may_detach_deletions(*transaction, keys_.parts.old);
}

bool LongDeletion::vacates(FileNumber file, const ValueIndex& index) {
    const auto [answer, fresh] = vacates_.try_emplace(file);
    if (fresh)
        answer->second = index.bytes_of(range(), file) >= index.files().at(file).pin->bytes / 4 * 3;
    return answer->second;
}

bool LongDeletion::make_way_for(const Command& command, const commands::Action& action,
                                Work& work) {
    if (!has_room()) return false;
    if (is_retry(command, action)) return true;
    Conflicts conflicts(range(), keys_.parts.quotas);
    conflicts.add(command, action);
    if (has_own_number(command) || conflicts.with_range() || conflicts.with_quota()) {
        wait();
        return false;
    }
    for (const std::string_view key : conflicts.keys())
        if (take(key)) work.spend(Work::kCommand + Work::kFind);
    const auto* revoke = std::get_if<commands::RevokeLease>(&action);
    return !revoke || take_keys_of_lease(revoke->id, work);
}

bool LongDeletion::make_way_for_due_leases(Work& work) {
    const KvParts& parts = keys_.parts;
    for (;;) {
        const auto next = parts.leases.next(cleared_leases_);
        if (!next || next->first > parts.progress.clock) return true;
        if (!work.left() || !take_keys_of_lease(next->second, work)) return false;
        work.spend(Work::kItem);
        cleared_leases_ = *next;
    }
}

// The lease keeps the keys that later commands have written into the range.
bool LongDeletion::take_keys_of_lease(std::uint64_t id, Work& work) {
    const Leases::Lease* lease = keys_.parts.leases.find(id);
    if (!lease) return true;
    bool took = false;
    for (auto next = lease->keys.lower_bound(range().start);
         next != lease->keys.end() && range().contains(*next);) {
        if ((took && !work.left()) || !has_room()) return false;
        const std::string key(*next);
        if (take(key)) {
            took = true;
            work.spend(Work::kCommand + Work::kFind);
        }
        next = lease->keys.upper_bound(key);
    }
    return true;
}

bool LongDeletion::has_room() {
    if (bytes() >= bytes_max()) wait();
    return !awaited_;
}

std::uint64_t LongDeletion::bytes() const {
    return overtaking_bytes_ + erasure_->taken_bytes() +
           keys_.parts.history.log().bytes_after_gap();
}

}  // namespace raftbus
