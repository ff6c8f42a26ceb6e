// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/applier.hpp"

#include <utility>

#include "storage/kv/apply/long_deletion.hpp"

namespace raftbus {
namespace {

// Starts the job that a stopped scan needs, and returns true if the caller should wait for it. A
// caller that has merely used up its work does not wait for a job that a read has started.
bool awaits_scan_job(Pacer& pacer, const Work& work) {
    return (work.left() || !pacer.skipping()) && pacer.skip_tombstones();
}

// Returns true if an unfinished step has done something that need not be done again.
bool has_advanced(const ScanStops& stops, std::uint64_t work_done) {
    return work_done > 0 && !stops.repeated();
}

}  // namespace

void Applier::enqueue(const Apply& apply) {
    for (const Batch& batch : apply.batches) {
        CHECK(queue_.empty() || batch.header.first == queue_.back().header.end(),
              "the replicator leaves no gaps");
        queue_.push_back(batch);
    }
}

// Applying waits for large values, and for the disk of the audit, the archive or the history.
bool Applier::awaits_disk() const {
    return state_.values().awaited() || audit_.writer().backlogged() ||
           archive_.writer().backlogged() || state_.history().log().backlogged();
}

bool Applier::may_apply() const {
    if (queue_.empty() || (deleting() && state_.parts().deletion->awaited())) return false;
    if (state_.parts().machine.saving()) return false;
    return stage_ != Stage::awaits_skip && !prefetcher_.delays(queue_.front()) && !awaits_disk();
}

// A half-done command must not see the deletion's progress.
bool Applier::may_delete() const {
    return deleting() && (!mid_batch() || state_.parts().deletion->awaited()) &&
           !deletion_awaits_skip_ && !awaits_disk() && !state_.history().log().gap_backlogged();
}

std::string Applier::describe_wait() const {
    CHECK(!idle());
    const bool in_deletion = deleting() && (queue_.empty() || state_.parts().deletion->awaited());
    const std::uint64_t entry =
        in_deletion ? state_.parts().deletion->revision() : state_.applied().index.next().value;
    return "entry " + std::to_string(entry) + " waits for " + std::string(awaited());
}

std::string_view Applier::awaited() const {
    if (state_.values().awaited()) return "large values to be read from the disk";
    if (audit_.writer().backlogged()) return "the audit to be written";
    if (archive_.writer().backlogged()) return "the archive to be written";
    const HistoryLog& history = state_.history().log();
    if (history.backlogged() || history.gap_backlogged()) return "the history to be written";
    if (!queue_.empty() && prefetcher_.delays(queue_.front()))
        return "its keys to be read from the disk";
    if (stage_ == Stage::awaits_skip || deletion_awaits_skip_)
        return "a range of keys to be read from the disk";
    return "its next step";
}

// A deletion that kept a core busy would delay the writes that pass it by whole time slices on a
// small machine. So it pauses between its steps, until those writes become many.
void Applier::resume_if_ready() {
    if (may_apply()) return pacer_.resume_later();
    if (!may_delete()) return;
    const LongDeletion& deletion = *state_.parts().deletion;
    if (deletion.may_pause() && !deletion.awaited())
        pacer_.resume_after_pause();
    else
        pacer_.resume_later();
}

void Applier::tombstones_skipped() {
    if (stage_ == Stage::awaits_skip) stage_ = Stage::mid_batch;
    deletion_awaits_skip_ = false;
}

// A write passes the main thread several times, and waits for one step of the deletion each time.
// So the steps are short, unless everything waits for the deletion anyway.
void Applier::delete_some() {
    constexpr std::uint64_t kStepsPerTurn = 16;
    const LongDeletion& deletion = *state_.parts().deletion;
    const std::uint64_t revision = deletion.revision();
    const bool whole_turn = deletion.awaited() && pacer_.work().left();
    Work step(pacer_.work_max() / kStepsPerTurn + 1);
    const KeyLookups::Pass pass(state_.lookups(), KeyLookups::OnMiss::block, nullptr,
                                &deletion_stops_);
    Work& work = whole_turn ? pacer_.work() : step;
    const std::uint64_t spent = work.spent();
    state_.tell_changes_to(audit_.late_sink(archive_.late_sink(nullptr)));
    const std::optional<Transacted> outcome = state_.delete_some(work);
    if (outcome || has_advanced(deletion_stops_, work.spent() - spent)) ++advances_;
    pacer_.work().spend(step.spent());
    for (ChangeTrail* trail : trails()) {
        if (outcome)
            trail->deletion_ended();
        else
            trail->deletion_paused();
    }
    if (outcome) {
        ready_.deletions.push_back({outcome->reply, revision});
        if (stage_ == Stage::reported) stage_ = Stage::applied;
        return;
    }
    deletion_awaits_skip_ = awaits_scan_job(pacer_, work);
}

bool Applier::run(ChangeSink* sink, bool reads_wait) {
    if (deletion_turn_ && may_delete()) {
        deletion_turn_ = false;
        delete_some();
    }
    const bool yields = (reads_wait || deleting()) && mid_batch();
    while (pacer_.work().left() && may_apply()) {
        const Batch& batch = queue_.front();
        // A batch is already applied if it was resent after a start.
        if (batch.header.last() > state_.applied().index && !execute(batch, sink)) continue;
        stage_ = Stage::applied;
        ++advances_;
        const bool configures = batch.header.kind == BatchKind::config;
        prefetcher_.applied(batch.header.last());
        queue_.pop_front();
        if (configures || yields) return true;
    }
    return false;
}

// Returns true if the batch is complete.
bool Applier::execute(const Batch& batch, ChangeSink* sink) {
    if (!mid_batch()) {
        prefetcher_.prepare(queue_);
        batch_stops_ = {};
    }
    if (prefetcher_.delays(batch)) return false;
    const KeyLookups::Pass pass(state_.lookups(), KeyLookups::OnMiss::block, prefetcher_.keys(),
                                &batch_stops_);
    const std::uint64_t spent = pacer_.work().spent();
    const bool ours = batch.header.origin == self_ && batch.header.kind == BatchKind::commands;
    const std::size_t before = outcomes_.size();
    const KvParts& parts = state_.parts();
    for (ChangeTrail* trail : trails())
        sink = trail->sink(batch, !mid_batch(), parts.incarnation.id, pacer_.work(), sink);
    state_.tell_changes_to(sink);
    const bool complete = state_.apply_some(batch, ours ? &outcomes_ : nullptr, pacer_.work());
    bound_answers(before);
    expiry_marks_.mark_new(parts.recent_expiries);
    for (ChangeTrail* trail : trails()) {
        if (complete)
            trail->applied(parts.incarnation.id);
        else
            trail->paused();
        if (trail->writer().held_bytes() > parts.deletion_limits.overtaking_bytes_max)
            parts.deletion->wait();
    }
    if (!complete) {
        if (has_advanced(batch_stops_, pacer_.work().spent() - spent)) ++advances_;
        reader_.fetch_for_applier();
        const bool skips = !state_.values().awaited() && awaits_scan_job(pacer_, pacer_.work());
        stage_ = skips ? Stage::awaits_skip : Stage::mid_batch;
        return false;
    }
    if (ours)
        ready_.batches.push_back(
            {batch.header.proposal, std::exchange(outcomes_, {}), parts.last_change.of_commands()});
    else
        ready_.other_bytes += batch.body.size();
    digests_.applied(parts.progress.applied.index, parts.progress.digest);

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
    ready_.last_change = state_.parts().last_change.revision();
    return std::exchange(ready_, {});
}

void Applier::abandon() {
    take_outcomes();
    abandoned_ = true;
    deletion_stops_ = {};
    queue_.clear();
    prefetcher_.abandon();
    for (ChangeTrail* trail : trails()) trail->abandon();
}

void Applier::state_replaced() {
    abandoned_ = false;
    expiry_marks_.state_replaced(state_.parts().recent_expiries);
}

bool Applier::deleting() const {
    return !abandoned_ && state_.parts().deletion;
}

}  // namespace raftbus
