// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/applier.hpp"

#include <utility>

namespace raftbus {

void Applier::enqueue(const Apply& apply) {
    for (const Batch& batch : apply.batches) {
        CHECK(queue_.empty() || batch.header.first == queue_.back().header.end(),
              "the replicator leaves no gaps");
        queue_.push_back(batch);
    }
}

// Applying waits for data that the first batch needs, and for the disk of the audit, the archive or
// the history.
bool Applier::blocked() const {
    return stage_ == Stage::awaits_skip || state_.values().awaited() ||
           prefetcher_.delays(queue_.front()) || audit_.writer().backlogged() ||
           archive_.writer.backlogged() || state_.history().log().backlogged();
}

void Applier::resume_if_ready() {
    if (!idle() && !blocked()) pacer_.resume_later();
}

void Applier::tombstones_skipped() {
    if (stage_ == Stage::awaits_skip) stage_ = Stage::mid_batch;
}

bool Applier::run(ChangeSink* sink, bool reads_wait) {
    const bool yields = reads_wait && mid_batch();
    while (!idle() && pacer_.work().left() && !blocked()) {
        const Batch& batch = queue_.front();
        // A batch is already applied if it was resent after a start, or if its audit is half done.
        if (batch.header.last() > state_.applied().index && !execute(batch, sink)) continue;
        stage_ = audit_.record(state_.outcome_notes(), pacer_.work()) ? Stage::applied
                                                                      : Stage::mid_batch;
        if (mid_batch()) continue;
        const bool configures = batch.header.kind == BatchKind::config;
        prefetcher_.applied(batch.header.last());
        queue_.pop_front();
        if (configures || yields) return true;
    }
    return false;
}

// Returns true if the batch is complete.
bool Applier::execute(const Batch& batch, ChangeSink* sink) {
    if (!mid_batch()) prefetcher_.prepare(queue_);
    if (prefetcher_.delays(batch)) return false;
    const KeyLookups::Pass pass(state_.lookups(), KeyLookups::OnMiss::block, prefetcher_.keys());
    const bool ours = batch.header.origin == self_ && batch.header.kind == BatchKind::commands;
    const std::size_t before = outcomes_.size();
    state_.tell_changes_to(archive_.sink(batch.header, !mid_batch(), sink));
    const bool complete = state_.apply_some(batch, ours ? &outcomes_ : nullptr, pacer_.work());
    bound_answers(before);
    const KvParts& parts = state_.parts();
    if (!complete) {
        archive_.paused(batch.header, parts.incarnation.id);
        reader_.fetch();
        const bool skips = !state_.values().awaited() && pacer_.skip_tombstones();
        stage_ = skips ? Stage::awaits_skip : Stage::mid_batch;
        return false;
    }
    if (ours) ready_.batches.push_back({batch.header.proposal, std::exchange(outcomes_, {})});
    digests_.applied(parts.progress.applied.index, parts.progress.digest);
    audit_.applied(batch, parts.outcome_notes);
    archive_.applied(batch.header, parts.incarnation.id);
    return true;
}

// A transaction's answer is kept until its batch is complete. An answer beyond the bound is
// dropped: the gateway gets an empty one, and reports that to the client.
void Applier::bound_answers(std::size_t first) {
    CHECK(first <= outcomes_.size(), "applying only adds outcomes");
    for (std::size_t i = first; i < outcomes_.size(); ++i) {
        auto* transacted = std::get_if<Transacted>(&outcomes_[i]);
        if (!transacted) continue;
        if (answer_bytes_ + transacted->reply.size() > answer_bytes_max_)
            transacted->reply = {};
        else
            answer_bytes_ += transacted->reply.size();
    }
}

OutcomesReady Applier::take_outcomes() {
    stage_ = Stage::reported;
    outcomes_.clear();
    answer_bytes_ = 0;
    const EntryId applied = state_.applied();
    ready_.index = applied.index;
    ready_.term = applied.term;
    return std::exchange(ready_, {});
}

void Applier::abandon() {
    take_outcomes();
    queue_.clear();
    prefetcher_.abandon();
    audit_.abandon();
}

}  // namespace raftbus
