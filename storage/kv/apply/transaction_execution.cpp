// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/apply/transaction_execution.hpp"

#include <list>
#include <utility>

#include "base/crc32c.hpp"
#include "storage/kv/apply/long_deletion.hpp"
#include "storage/kv/apply/transaction_plan.hpp"
#include "storage/kv/metadata/key_ttl.hpp"

namespace raftbus {
namespace {

bool holds_for(const TransactionCondition& condition, const std::optional<KvFound>& found) {
    if (condition.value) return found && found->value == *condition.value;
    if (condition.revision) return *condition.revision == (found ? found->revision : 0);
    return condition.present.value_or(true) == found.has_value();
}

// `key` is nullopt if there is no key.
bool holds_for(const client::Comparison& test, const std::optional<KvFound>& key) {
    using Target = client::Comparison::Target;
    using Relation = client::Comparison::Relation;
    if (!key && test.target == Target::value) return false;
    const KvFound found = key.value_or(KvFound());
    const KeyOrigin origin = key ? found.origin.resolved(found.revision) : KeyOrigin();
    const std::uint64_t number = test.target == Target::version    ? origin.version
                                 : test.target == Target::created  ? origin.created
                                 : test.target == Target::revision ? found.revision
                                                                   : found.lease;
    const std::strong_ordering order = test.target == Target::value
                                           ? found.value <=> test.bytes
                                           : static_cast<std::int64_t>(number) <=> test.number;
    if (test.relation == Relation::greater) return std::is_gt(order);
    if (test.relation == Relation::less) return std::is_lt(order);
    return std::is_eq(order) == (test.relation == Relation::equal);
}

bool tests_value(const TransactionCondition& condition) {
    return condition.value || (condition.comparison &&
                               condition.comparison->target == client::Comparison::Target::value);
}

bool uses_old_value(const TransactionStep& step) {
    return step.previous || step.kind == StepKind::get || step.action() == StepAction::update;
}

// Every member that returns a bool returns false if it is not done yet.
class TransactionExecution final : public CommandExecution {
public:
    TransactionExecution(const Command& command, Transaction transaction, KeyWriter& keys)
        : command_(command),
          transaction_(std::move(transaction)),
          may_detach_(may_detach_deletions(transaction_, keys.parts.old)),
          keys_(keys),
          target_(keys.target),
          revision_(keys.revision()),
          counts_all_(!keys.parts.old.counts_only_returned_bytes),
          verdicts_(transaction_.groups() + 1, '1'),
          note_{revision_, OutcomeNote::Kind::transaction},
          budget_(keys.parts) {}

    std::optional<CommandOutcome> go_on(Work& work) override {
        if (!plan_) {
            if (!test_conditions(work)) return std::nullopt;
            if (const auto obstacle = budget_.obstacle()) return nothing_done(*obstacle);
            if (!succeeded() && transaction_.alone) return nothing_done(condition_failed());
            choose_branch();
        }
        if (!reply_) {
            if (!plan_->go_on(work)) return std::nullopt;
            if (plan_->bytes() > transaction_.bytes_max)
                return nothing_done(AnswerTooLarge{plan_->bytes(), transaction_.bytes_max});
            if (plan_->obstacle()) return nothing_done(*plan_->obstacle());
            begin_steps();
        }
        // A step pays when it is done. If it paid first, a small budget might leave it no work.
        for (; at_ < steps_->size(); ++at_) {
            if (!work.left() || !carry_out((*steps_)[at_], work)) return std::nullopt;
            work.spend(Work::kCommand + Work::kFind + (*steps_)[at_].value.size() / Work::kBytes);
        }
        CHECK(!scanned_ && !uncounted_ && !erasure_, "the last step has answered");
        if (note_.otherwise || !note_.missed.empty()) keys_.parts.outcome_notes.add(note_);
        return detached_ ? outcome_with_detached_count() : reply_->finish();
    }

private:
    CommandOutcome nothing_done(CommandOutcome outcome) {
        keys_.parts.outcome_notes.add_nothing(revision_);
        return outcome;
    }
    ConditionFailed condition_failed() {
        const std::optional<KvFound> found = target_.find(transaction_.then.at(0).key);
        return {found.has_value(), found ? found->revision : 0};
    }

    // ---- conditions

    bool succeeded(std::uint32_t group = 0) const { return verdicts_[group] == '1'; }

    // All conditions see the state before the transaction, also those of nested transactions.
    bool test_conditions(Work& work) {
        const KvParts& parts = keys_.parts;
        for (; at_ < transaction_.conditions.size() && !budget_.obstacle(); ++at_) {
            const TransactionCondition& condition = transaction_.conditions[at_];
            if (!succeeded(condition.group)) continue;
            if (!work.left()) return false;
            if (condition.lease)
                holds_ = parts.leases.alive(*condition.lease, parts.progress.clock) != nullptr;
            else if (!(condition.on_key()     ? test_key(condition, work)
                       : condition.on_range() ? test_range(condition, work)
                                              : test_prefix(condition, work)))
                return false;
            if (!holds_) verdicts_[condition.group] = '0';
        }
        return true;
    }

    bool test_key(const TransactionCondition& condition, Work& work) {
        if (tests_value(condition) && !target_.fetch(condition.key)) {
            for (const auto& later : std::span(transaction_.conditions).subspan(at_ + 1))
                if (tests_value(later) && later.on_key()) target_.fetch_along(later.key);
            return false;
        }
        std::optional<KvFound> found = target_.find(condition.key);
        work.spend_find(found ? found->value.size() : 0);
        if (found && condition.comparison) found->lease = keys_.parts.leases.of(condition.key);
        holds_ = condition.comparison ? holds_for(*condition.comparison, found)
                                      : holds_for(condition, found);
        return true;
    }

    // The keys up to the first one that fails count against the budget, whatever the turns are.
    bool test_range(const TransactionCondition& condition, Work& work) {
        const client::Comparison& test = *condition.comparison;
        if (!walk_) {
            begin_walk(KeyInterval::of(condition.key, test.end));
            walk_->read_details(tests_value(condition));
            holds_ = true;
        }
        while (holds_ && !walk_->done()) {
            const std::optional<ScanAnswer> part = walk_->next(target_, work);
            if (!part) return false;
            for (auto item = part->items.begin(); holds_ && item != part->items.end(); ++item) {
                ++walked_;
                holds_ = holds_for(
                    test,
                    KvFound{item->value.view(), item->revision, {}, 0, item->origin, item->lease});
            }
        }
        if (walked_ == 0) holds_ = holds_for(test, std::nullopt);
        budget_.add(walked_);
        walk_.reset();
        return true;
    }

    bool test_prefix(const TransactionCondition& condition, Work& work) {
        const std::uint64_t since = condition.unchanged_since.value_or(UINT64_MAX);
        if (!walk_) {
            begin_walk(KeyInterval::of_prefix(condition.key));
            // A revision that is still to come was read in another cluster.
            holds_ = condition.count || (since < revision_ &&
                                         !keys_.parts.deletions.maybe_after(condition.key, since));
        }
        while (holds_ && !walk_->done()) {
            const std::optional<ScanAnswer> part = walk_->next(target_, work);
            if (!part) return false;
            walked_ += part->items.size();
            holds_ = walked_ <= condition.count.value_or(UINT64_MAX) &&
                     std::ranges::all_of(part->items,
                                         [&](const Item& item) { return item.revision <= since; });
        }
        holds_ = holds_ && walked_ == condition.count.value_or(walked_);
        // How far a failed walk got depends on the turns, so such a walk is not counted.
        if (holds_) budget_.add(walked_);
        walk_.reset();
        return true;
    }

    void begin_walk(const KeyInterval& keys) {
        walk_.emplace(keys);
        walked_ = 0;
    }

    // ---- steps

    void choose_branch() {
        steps_ = succeeded() ? &transaction_.then : &transaction_.otherwise;
        note_.otherwise = !succeeded();
        if (verdicts_.size() > 1) *steps_ = path_through(*steps_, verdicts_);
        for (TransactionStep& step : *steps_)
            if (step.sequence) step.key = named_.emplace_back(sequence_key(step.key, revision_));
        plan_.emplace(*steps_, keys_, counts_all_ ? transaction_.bytes_max : UINT64_MAX, budget_);
    }

    void begin_steps() {
        bytes_left_ = transaction_.bytes_max - plan_->bytes();
        items_left_ = transaction_.items_max;
        std::size_t results = steps_->size();
        for (const TransactionStep& step : *steps_)
            if (step.kind == StepKind::nested) results -= step.nested.then;
        if (transaction_.alone)
            reply_.emplace();
        else
            reply_.emplace(succeeded(), revision_, results);
        if (verdicts_.size() > 1)
            keys_.parts.outcome_notes.add({.index = revision_,
                                           .kind = OutcomeNote::Kind::detail,
                                           .key = verdicts_,
                                           .step = OutcomeNote::kVerdictsStep});
        at_ = 0;
    }

    bool carry_out(const TransactionStep& step, Work& work) {
        std::optional<KvFound> found;
        if (step.on_key() && !look_up(step, found, work)) return false;
        // The reply comes first, because a change invalidates the view of what was found.
        client::Previous previous{step.previous, found ? found->value : "",
                                  found ? found->revision : 0};
        if (step.with_version && found)
            previous.version = client::version_fields(found->origin, found->revision,
                                                      keys_.parts.leases.of(step.key));
        switch (step.action()) {
            case StepAction::nest:
                reply_->nested(succeeded(step.nested.group), revision_, step.nested.then);
                break;
            case StepAction::scan:
                return scan(step, work);
            case StepAction::count:
                return count(step, work);
            case StepAction::erase_range:
                return erase_range(step, work);
            case StepAction::get:
                reply_->got(found ? std::optional(found->value) : std::nullopt, previous.revision,
                            step.with_ttl ? std::optional(ttl_of(step.key, found)) : std::nullopt,
                            previous.version);
                break;
            case StepAction::set:
                reply_->set(revision_, previous, step.sequence ? step.key : "");
                keys_.set(step.key, step.value, crc32c(step.value), lifetime_after(step, found));
                break;
            case StepAction::erase:
                reply_->erased(revision_, found.has_value(), previous);
                erase(step, found);
                break;
            case StepAction::update:
                update(step, found, previous);
                break;
        }
        return true;
    }

    // Loads what a step on one key needs. `found` receives the key, if the step depends on it.
    bool look_up(const TransactionStep& step, std::optional<KvFound>& found, Work& work) {
        const bool needs_value = uses_old_value(step);
        if ((needs_value && !fetch_for(step)) || (!step.reads() && !keys_.ready(step.key, work)))
            return false;
        if (needs_value || step.kind == StepKind::erase || step.keep_ttl)
            found = target_.find(step.key);
        CHECK(!needs_value || !found || !found->unread, "it was fetched");
        if (needs_value && found) work.spend(found->value.size() / Work::kBytes);
        return true;
    }

    Lifetime lifetime_after(const TransactionStep& step,
                            const std::optional<KvFound>& found) const {
        if (!step.keep_ttl && (step.kind == StepKind::set || step.kind == StepKind::touch))
            return {keys_.expiry_after(step.ttl_ms), step.lease};
        return {found ? found->expires_at : WallTime(), keys_.parts.leases.of(step.key)};
    }
    KeyTtl ttl_of(std::string_view key, const std::optional<KvFound>& found) const {
        return key_ttl(key, found ? found->expires_at : WallTime(), keys_.parts.leases,
                       keys_.parts.progress.clock);
    }

    bool fetch_for(const TransactionStep& step) {
        if (target_.fetch(step.key)) return true;
        for (const TransactionStep& later : std::span(*steps_).subspan(at_ + 1))
            if (uses_old_value(later)) target_.fetch_along(later.key);
        return false;
    }

    void erase(const TransactionStep& step, const std::optional<KvFound>& found) {
        if (found)
            keys_.erase(step.key, KeyEvent::erase);
        else
            note_.missed.push_back(erases_);
        ++erases_;
    }

    void update(const TransactionStep& step, const std::optional<KvFound>& found,
                const client::Previous& previous) {
        const std::string value =
            updated_value(step, found ? std::optional(found->value) : std::nullopt);
        if (step.kind == StepKind::touch)
            reply_->set(revision_, previous);
        else if (info_of(step.kind).has(StepInfo::kReturnsSize))
            reply_->resized(revision_, value.size());
        else
            reply_->updated(revision_, value);
        keys_.set(step.key, value, crc32c(value), lifetime_after(step, found));
        keys_.parts.outcome_notes.add_computed(revision_, static_cast<std::uint32_t>(at_), step.key,
                                               value);
    }

    // ---- steps on ranges

    bool count(const TransactionStep& step, Work& work) {
        if (!uncounted_) {
            uncounted_ = KeyInterval::of(step.key, step.end);
            walked_ = 0;
        }
        const auto read = [&](const ScanQuery& query) { return target_.read(query, work); };
        if (!keys_.parts.key_runs.count(*uncounted_, walked_, read, work)) return false;
        reply_->counted(walked_);
        uncounted_.reset();
        return true;
    }

    bool erase_range(const TransactionStep& step, Work& work) {
        if (!erasure_)
            erasure_ =
                std::make_shared<RangeErasure>(KeyInterval::of(step.key, step.end), step.limit,
                                               keys_, static_cast<std::uint32_t>(at_));
        const std::optional<bool> detached = try_to_detach(work);
        if (!detached || (!*detached && !erasure_->go_on(keys_, work))) return false;

        if (!may_detach_) {
            reply_->erased_many(revision_, erasure_->erased(),
                                step.limit ? std::optional(erasure_->more()) : std::nullopt);
        } else if (*detached) {
            count_end_ = reply_->erased_all(revision_, 0);
        } else {
            reply_->erased_all(revision_, erasure_->erased());
            keys_.parts.deleted_counts.add(
                keys_.parts.progress.clock,
                std::min(erasure_->erased(), DeletedCounts::keys_max(keys_.parts.old)));
        }
        erasure_.reset();
        return true;
    }

    // Returns true if the rest of the erasure now runs beside the later steps and commands, and
    // nullopt if the attempt needs another turn.
    std::optional<bool> try_to_detach(Work& work) {
        KvParts& parts = keys_.parts;
        const std::uint64_t keys_min =
            std::max<std::uint64_t>(1, parts.deletion_limits.detach_after_keys);
        if (!may_detach_ || !parts.detaches || parts.deletion || detached_ ||
            erasure_->erased() < keys_min)
            return false;
        Conflicts conflicts(erasure_->range(), parts.quotas);
        for (const TransactionStep& later : std::span(*steps_).subspan(at_ + 1))
            conflicts.add(later);
        if (conflicts.with_range()) return false;
        const std::optional<bool> keys_left = erasure_->announce(keys_, work);
        if (!keys_left || !*keys_left) return keys_left;

        detached_ = erasure_;
        keys_.tell_detached(erasure_->range());
        parts.deletion = std::make_shared<LongDeletion>(erasure_, command_, keys_);
        for (const std::string_view key : conflicts.keys()) parts.deletion->take(key);
        return true;
    }

    // The deletion has ended already if a later step had to wait for it.
    Transacted outcome_with_detached_count() {
        Transacted outcome = reply_->finish();
        if (!keys_.parts.deletion)
            return with_deleted_count(outcome, count_end_, detached_->erased());
        keys_.parts.deletion->set_outcome(outcome, count_end_);
        outcome.deleting = revision_;
        return outcome;
    }

    // In parts; nobody changes anything in between.
    bool scan(const TransactionStep& step, Work& work) {
        for (;;) {
            const ScanQuery query = rest_of(step);
            std::optional<ScanAnswer> part = target_.read(query, work);
            if (!part) return false;
            if (add_part(std::move(*part), query)) break;
            if (!work.left()) return false;
        }
        const ScanAnswer answer = *std::exchange(scanned_, std::nullopt);
        if (!step.whole) {  // The plan has counted a whole scan.
            bytes_left_ -= std::min(bytes_left_, answer.bytes_read);
            items_left_ -= std::min<std::uint64_t>(items_left_, answer.items.size());
        }
        reply_->scanned(answer);
        return true;
    }

    ScanQuery rest_of(const TransactionStep& step) const {
        ScanQuery query;
        query.start = SharedBytes(nullptr, step.key);
        if (step.end) query.end = SharedBytes(nullptr, *step.end);
        query.limit = bytes_left_ == 0 ? 0 : std::min(step.limit, items_left_);
        query.bytes_max = bytes_left_;
        query.keys_only = step.keys_only;
        query.count_values = counts_all_;
        query.reverse = step.reverse;
        query.with_version = step.with_version;
        if (step.whole) query.limit = query.bytes_max = UINT64_MAX;
        if (step.up_to_limit) query.limit = step.limit;
        if (!scanned_) return query;
        CHECK(!scanned_->items.empty(), "a part that is not the last one has an item");
        CHECK(scanned_->items.size() < query.limit, "a scan that has all its items is done");
        CHECK(scanned_->bytes_read < query.bytes_max, "a scan that has all its bytes is done");
        move_past(query, scanned_->items.back().key.view());
        query.limit -= scanned_->items.size();
        query.bytes_max -= scanned_->bytes_read;
        return query;
    }

    // True: the answer is the one that a single scan would give. An item that does not fit is
    // returned only if it is the first of all; as the first of a later part it is left out.
    bool add_part(ScanAnswer part, const ScanQuery& query) {
        const bool full = part.items.size() >= query.limit || part.bytes_read >= query.bytes_max;
        if (!scanned_) {
            scanned_ = std::move(part);
        } else if (part.bytes_read <= query.bytes_max) {
            scanned_->items.append_range(part.items);
            scanned_->bytes_read += part.bytes_read;
            scanned_->more = part.more;
        } else {
            return true;
        }
        return full || !scanned_->more;
    }

    const Command& command_;
    Transaction transaction_;
    const bool may_detach_;
    KeyWriter& keys_;
    CommandTarget& target_;
    const std::uint64_t revision_;
    const bool counts_all_;
    std::size_t at_ = 0;  // the condition under way; then the step
    Verdicts verdicts_;
    bool holds_ = true;                              // The condition under way holds so far.
    std::vector<TransactionStep>* steps_ = nullptr;  // of the branch
    std::list<std::string> named_;                   // the keys of those with `sequence`
    std::optional<TransactionPlan> plan_;            // once the branch is chosen
    std::optional<client::TxnReplyWriter> reply_;    // once the plan has found nothing in the way
    OutcomeNote note_;
    WalkBudget budget_;         // of the conditions
    std::uint32_t erases_ = 0;  // steps that delete one key, so far
    std::uint64_t bytes_left_ = 0, items_left_ = 0;

    // Of the condition or step under way.
    std::optional<ScanAnswer> scanned_;
    std::optional<RangeWalk> walk_;
    std::optional<KeyInterval> uncounted_;
    std::uint64_t walked_ = 0;  // keys
    std::shared_ptr<RangeErasure> erasure_;

    std::shared_ptr<const RangeErasure> detached_;  // The erasure that has left this command.
    std::size_t count_end_ = 0;                     // Its count ends at this offset of the reply.
};

}  // namespace

std::unique_ptr<CommandExecution> execute_transaction(const Command& command,
                                                      Transaction transaction, KeyWriter& keys) {
    return std::make_unique<TransactionExecution>(command, std::move(transaction), keys);
}

}  // namespace raftbus
