// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/state_machine.hpp"

#include <utility>

#include "actors/dispatch.hpp"
#include "base/check.hpp"
#include "storage/kv/apply/long_deletion.hpp"

namespace raftbus {

template class ActorOf<StateMachine, StateMachineInbox>;

StateMachine::StateMachine(Context& context, KvState& state, EntryId log_end,
                           std::uint64_t past_piece_bytes, std::uint64_t work_max,
                           std::uint64_t txn_answer_bytes_max)
    : context_(context),
      state_(state),
      pacer_(
          timers_, jobs_, state, work_max, [this] { resume(); },
          [this] { on_tombstones_skipped(); }),
      applier_(context.self().node, state, pacer_, reader_, prefetcher_, verdicts_.digests(),
               audit_, archive_, ExpiryMarks(context, log_end.index), txn_answer_bytes_max),
      watches_(context, timers_, jobs_, state, condition(), pacer_, queries_, past_piece_bytes),
      log_end_(log_end) {
    if (state.machine().exists())
        machine_.emplace(context, timers_, state, flusher_, pacer_, verdicts_);
}

void StateMachine::start() {
    verdicts_.begin();
    if (machine_) machine_->begin();
    watches_.update_incarnation();
    gateway_.send_changes();
    queries_.applied();
    on_damage(state_.damage());
    flusher_.draw_limits();
    if (state_.flushed().index) flusher_.send_flushed(0);
    confirmer_.start();
    release_early_requests_if_recovered();
}

void StateMachine::on_drained() {
    reads_.end_burst();
    pacer_.end_burst();
    begin_install_if_ready();
    const bool stays = std::holds_alternative<NoInstall>(install_) && !damage_;
    if (auto job = flusher_.prepare(stays && !applier_.mid_batch() && !applier_.deleting()))
        write_state(std::move(*job));
    if (stays) recount_if_due();
    collector_.go_on(stays && !flusher_.postponed());
    if (machine_) machine_->end_burst(usable(), applier_.idle());
    if (!usable()) return;
    history_writer_.report_loss();
    history_writer_.write_if_due();
    watches_.read_past();
    queries_.schedule_release();
}

void StateMachine::on_job_done(JobId job) {
    const JobOutcome outcome = jobs_.finish(job);
    on_damage(outcome.damage);
    switch (outcome.unblocks) {
        case Unblocks::nothing:
            return;
        case Unblocks::applying:
            return applier_.resume_if_ready();
        case Unblocks::reads_and_applying:
            return resume();
    }
}

std::string StateMachine::describe() const {
    return "state machine that has applied " + to_text(state_.applied());
}

// ---- applying

void StateMachine::on(const Apply& apply, const Envelope& envelope) {
    CHECK(std::holds_alternative<NoInstall>(install_),
          "nothing is applied while the state is replaced");
    if (damage_) return;  // The replicator sends these entries again for the next state.
    applier_.enqueue(apply);
    apply_cause_ = envelope.as_cause();
    apply_queued();
}

// Applies as much as this burst allows. The results are sent once no batch is half done, and after
// each configuration: watches must learn of a new incarnation before its batches are applied.
void StateMachine::apply_queued() {
    CHECK(usable(), "nothing is applied to a damaged state");
    if (machine_) machine_->applying();
    const std::string damage = damage_in([this] {
        while (applier_.run(watches_.registry().sink(&pacer_.work()),
                            reads_.awaits_disk() || watches_.registry().has_turns()))
            report_applied();
    });
    state_.tell_changes_to(nullptr);
    if (!damage.empty()) return on_damage(damage);
    applier_.resume_if_ready();
    if (!applier_.idle()) stall_watch_.watch();
    if (applier_.unreported() && !applier_.mid_batch()) report_applied();
}

void StateMachine::report_applied() {
    CHECK(!applier_.mid_batch(), "a half-done batch is shown to nobody");
    OutcomesReady ready = applier_.take_outcomes();
    const bool overloaded = state_.values().overloaded() || state_.merges_behind();
    context_.tell(ActorName::replicator, progress(overloaded), apply_cause_);
    gateway_.send_changes();
    queries_.applied();
    watches_.send_applied();
    context_.tell(ActorName::gateway, std::move(ready), apply_cause_);
    confirm_archive();
    resume_requests();
}

Applied StateMachine::progress(bool overloaded) {
    const KvParts& parts = state_.parts();
    const KvProgress& now = parts.progress;
    Applied applied{.index = now.applied.index,
                    .clock = now.clock,
                    .due = parts.due(),
                    .digest = now.digest,
                    .overloaded = overloaded,
                    .needs_ticks = parts.key_versions};
    if (machine_) machine_->complete(applied);
    return applied;
}

void StateMachine::on(const ReadIndexReply& reply, const Envelope&) {
    confirmer_.on(reply);
    confirm_archive();
}

void StateMachine::confirm_archive() {
    if (usable() && !verdicts_.diverged()) confirmer_.write_if_reached();
}

// Resumes the requests that waited for this index, for the end of a batch or for an installation.
void StateMachine::resume_requests() {
    CHECK(at_one_index(), "a half-done batch is shown to nobody");
    watches_.resume();
    if (usable() && state_.history().records_any()) watches_.read_past();
    release_early_requests_if_recovered();
    answer_due_reads();
    verdicts_.answer_due();
}

// Reads and entries take turns at being first, so that neither starves.
void StateMachine::resume() {
    if (!usable()) return;
    reads_first_ = !reads_first_;
    if (reads_first_) answer_due_reads();
    applier_.begin_turn();
    if (usable() && !applier_.idle()) apply_queued();
    answer_due_reads();
}

void StateMachine::on_tombstones_skipped() {
    applier_.tombstones_skipped();
    reads_.tombstones_skipped();
}

// A user's machine may take any time for its save.
StallWatch::Progress StateMachine::apply_progress() const {
    const bool saving = usable() && state_.parts().machine.saving();
    return {.has_work = usable() && !applier_.idle(),
            .advances = applier_.advances(),
            .excused = saving};
}

void StateMachine::on_stall_changed() {
    if (stall_watch_.stalled())
        context_.report(LogLevel::error, {Incident::apply_stalled},
                        "this node is stalled: " + applier_.describe_wait() +
                            ". Check the node's disk. If the disk works, save a bug report and "
                            "restart the node");
    else
        context_.log(LogLevel::info, "this node is no longer stalled");
    context_.tell(ActorName::replicator, judgement());
}

// ---- reads and watches

// Everything that was shown before the restart was committed and durable here, so it was in the log
// at start. If a later term has truncated that log since, it did so after everything that was shown
// (Raft §5.4, leader completeness).
bool StateMachine::recovered() const {
    const EntryId applied = state_.applied();
    return applied.index >= log_end_.index || applied.term > log_end_.term;
}

void StateMachine::release_early_requests_if_recovered() {
    if (!recovered() || applier_.mid_batch()) return;
    log_end_ = {};
    reads_.recovered();
    retry_early_requests();
}

void StateMachine::retry_early_requests() {
    for (const EarlyRequest& early : std::exchange(early_, {}))
        std::visit([&](const auto& request) { on(request, early.envelope); }, early.request);
}

void StateMachine::on(const ReadState& read, const Envelope& envelope) {
    if (damage_) return reads_.refuse(read, envelope);
    if (!read.at && !recovered()) return reads_.await_recovery(read, envelope);
    on_damage(reads_.add(read, envelope, at_one_index()));
}

void StateMachine::answer_due_reads() {
    if (at_one_index() && !damage_) on_damage(reads_.answer_due());
}

void StateMachine::release_pins() {
    if (!at_one_index() || damage_) return;
    watches_.renew_pins();
    reads_.renew_pins();
    queries_.release_pins();
}

void StateMachine::on(const Watch& watch, const Envelope& envelope) {
    if (!watch.from && !recovered()) return early_.push_back({envelope, watch});
    watches_.add(watch);
}

void StateMachine::on(const Unwatch& unwatch, const Envelope&) {
    std::erase_if(early_, [&](const EarlyRequest& early) {
        const auto* watch = std::get_if<Watch>(&early.request);
        return watch && watch->watch == unwatch.watch;
    });
    watches_.remove(unwatch.watch);
}

void StateMachine::on(const WatchCredit& credit, const Envelope&) {
    watches_.registry().go_on(credit.watch);
}

// The outcome notes of a long deletion are incomplete while it runs.
void StateMachine::on(const ReadAudit& query, const Envelope&) {
    const bool deleting = usable() && applier_.deleting();
    audit_.on(query, deleting ? LogIndex(state_.parts().deletion->revision()).previous()
                              : state_.applied().index);
}

void StateMachine::on(const LogRead& read, const Envelope&) {
    if (audit_.on(read, usable() ? &state_.outcome_notes() : nullptr)) return;
    watches_.on_log_read(read);
}

void StateMachine::on(const LogCompacted& compacted, const Envelope&) {
    collector_.look_again();
    if (usable()) state_.log_begins_at(compacted.first);
}

void StateMachine::on(const AskReport& ask, const Envelope& envelope) {
    StateReport answer = installing() ? std::get<Installing>(install_).before : report();
    answer.ask = ask.ask;
    context_.reply(envelope, answer);
}

StateReport StateMachine::report() const {
    CHECK(!installing(), "a state that is being replaced is not read");
    StateReport report;
    report.applied = state_.applied().index;
    report.digest = damage_ ? verdicts_.digests().newest() : state_.digest();
    report.keys = state_.keys();
    report.diverged = verdicts_.diverged();
    report.most_work = pacer_.most_work();
    report.damaged = damage_;
    if (stall_watch_.stalled() && !applier_.idle()) report.stalled = applier_.describe_wait();
    report.values = state_.values().usage();
    const KvParts& parts = state_.parts();
    Quotas quotas = parts.quotas;
    quotas.convert_mark(context_.self().node);  // Only an old state has a mark.
    report.alarms = quotas.alarms();
    if (const Quota* backend = quotas.backend()) report.backend_quota = *backend;
    report.counts = {.sessions = parts.sessions.size(),
                     .expiring = parts.expiries.size(),
                     .flushed = state_.flushed().index,
                     .snapshot_bytes = incoming_.size(),
                     .snapshot_received = incoming_.received(),
                     .leases = parts.leases.ids().size(),
                     .history_first = std::max(parts.floor, parts.history.first(report.applied)),
                     .history_bytes = parts.history.log().bytes(),
                     .history_cut = parts.history.cut(),
                     .background_lookups = reads_.keys_loaded() + prefetcher_.keys_loaded(),
                     .blocking_lookups = state_.lookups().blocking(),
                     .quota_keys_used = parts.quotas.fullest(&Quota::keys, &Quota::keys_max),
                     .quota_bytes_used = parts.quotas.fullest(&Quota::bytes, &Quota::bytes_max),
                     .archive_gaps = archive_.writer().gaps(),
                     .archive_lag = archive_.writer().lag(),
                     .flush_times = flusher_.times(),
                     .machine = parts.machine.counts(),
                     .keys_set = parts.keys_set,
                     .keys_deleted = parts.keys_deleted};
    report.counts.last_change = parts.last_change.revision();
    report.counts.changes = parts.key_versions ? parts.last_change.count() : 0;
    return report;
}

// ---- flushes, snapshots for other nodes, and backups

// These jobs are ordered, so the audit and the archive are durable before the log can lose its
// entries.
void StateMachine::write_state(StateJob job) {
    audit_.writer().write();
    archive_.writer().write();
    jobs_.run(std::move(job));
}

void StateMachine::recount_if_due() {
    auto recount = state_.begin_recount();
    if (!recount) return;
    const auto done = [this] {
        state_.end_recount();
        return JobOutcome();
    };
    jobs_.run({
        .id = state_job::kRecount,
        .token = jobs_.token(),
        .work = std::move(recount),
        .done = done,
    });
}

void StateMachine::on(const FlushState& flush, const Envelope&) {
    if (damage_ && !flush.ask) return;
    if (!flush.ask) {
        state_.values().need_room();
        if (!installing()) state_.history().check_space();
        snapshots_.close_if_idle();
        flush_readers_.views.close_abandoned();
    }
    if (flush.ask && machine_ && usable()) return machine_->saver().flush_with_save(flush.ask);
    flusher_.request(flush.ask);
}

void StateMachine::on(const AskToSaveReply& reply, const Envelope&) {
    if (machine_ && usable()) machine_->saver().on(reply);
}

// A diverged state is not saved, because a corrected program may still repair it from the log.
void StateMachine::on(const Stop&, const Envelope&) {
    CHECK(machine_, "the bus waits only for the save of a machine");
    machine_->saver().stop(/*saves=*/usable() && !verdicts_.diverged());
}

// If the flushed state is too old, the leader asks again soon.
void StateMachine::on(const ReadSnapshot& read, const Envelope&) {
    if (read.bytes_max == 0) return snapshots_.drop();
    if (damage_) return;
    if (read.at_least <= state_.flushed().index) return snapshots_.on(read);
    flusher_.request_unless_pending();
}

void StateMachine::on(const ReadBackup& read, const Envelope& envelope) {
    if (!recovered() && !read.local) return early_.push_back({envelope, read});
    flush_readers_.backups.on(read, envelope);
}

void StateMachine::on(const ReadView& read, const Envelope& envelope) {
    if (damage_) return context_.reply(envelope, ViewRead{read.ask, NoView{ViewFault::damaged}});
    if (!recovered() && !read.local) return early_.push_back({envelope, read});
    flush_readers_.views.on(read, envelope);
}

// ---- installing another node's snapshot

void StateMachine::on(const WriteSnapshot& piece, const Envelope& envelope) {
    incoming_.take(piece, envelope);
}

// The snapshot replaces this node's history in any case.
void StateMachine::free_history_for_snapshot() {
    if (installing() || state_.history().log().empty()) return;
    state_.history().give_up(state_.applied().index);
    history_writer_.write_if_due();
}

void StateMachine::on(const InstallState& install, const Envelope&) {
    CHECK(std::holds_alternative<NoInstall>(install_), "one installation at a time");
    install_ = install;
    pause_readers(true);
}

void StateMachine::pause_readers(bool paused) {
    reads_.pause_readers(paused);
    watches_.pause_reader(paused);
}

// An installation waits for the jobs that use the old state, and for the entries that came first.
void StateMachine::begin_install_if_ready() {
    if (!std::holds_alternative<InstallState>(install_) || jobs_.state_in_use() || !applier_.idle())
        return;
    CHECK(at_one_index(), "a half-done batch is still to be applied");
    const SnapshotName snapshot =
        std::get<InstallState>(std::exchange(install_, NoInstall())).snapshot;
    StateReport before = report();  // It shows the snapshot, so that clients avoid this node.
    auto whole = incoming_.hand_over(snapshot);
    if (!whole) {
        pause_readers(false);
        return context_.tell(ActorName::replicator, StateInstalled{snapshot, false, {}, {}});
    }
    CHECK(snapshot.last.index >= state_.applied().index, "a snapshot never takes the state back");
    const auto result = std::make_shared<Status>(Done{});
    install_ = Installing{snapshot, std::move(before)};
    snapshots_.state_replaced();
    flush_readers_.state_replaced();
    auto job = state_.begin_install(std::move(whole), snapshot.last,
                                    verdicts_.digests().sound_at(snapshot.last.index));
    write_state({
        .id = state_job::kInstall,
        .token = StateToken::none(),
        // The job's thread destroys the received snapshot, which removes its files.
        .work = [result, job = std::move(job)]() mutable { *result = std::exchange(job, {})(); },
        .done = [this, result] { return end_install(*result); },
    });
}

JobOutcome StateMachine::end_install(const Status& result) {
    CHECK(installing(), "an installation was begun");
    const SnapshotName snapshot =
        std::get<Installing>(std::exchange(install_, NoInstall())).snapshot;
    state_.end_install(result.ok());
    pause_readers(false);
    if (result.ok()) {
        adopt_installed_state(snapshot);
    } else {
        incoming_.complain("cannot use a snapshot that was received: " + result.error().message);
        context_.tell(ActorName::replicator, StateInstalled{snapshot, false, {}, {}});
    }
    resume_requests();
    return {};
}

void StateMachine::adopt_installed_state(const SnapshotName& snapshot) {
    const EntryId applied = state_.applied();
    CHECK(applied == snapshot.last, "the state is what the snapshot says");
    CHECK(applier_.idle(), "the replicator sends nothing meanwhile");
    context_.log(LogLevel::info, "installed a snapshot up to " + to_text(applied));
    incoming_.installed();
    flusher_.release_memory();
    flusher_.state_replaced();
    applier_.state_replaced();
    reader_.state_replaced();
    // Before that index, this node's log may hold entries that were never committed.
    state_.log_begins_at(applied.index.next());
    const bool was_wrong = verdicts_.diverged() || damage_;
    const bool new_incarnation = watches_.update_incarnation();
    gateway_.send_changes();
    watches_.end_overtaken(/*sound=*/!was_wrong && !new_incarnation);
    reads_.forget_searches();
    queries_.applied();
    watches_.renew_pins();
    // The gateway must know that it will not receive the outcomes of the entries in between.
    context_.tell(ActorName::gateway,
                  OutcomesReady{.index = applied.index,
                                .term = applied.term,
                                .skipped = true,
                                .last_change = state_.parts().last_change.revision()});
    damage_.reset();
    verdicts_.begin();
    if (machine_) machine_->begin();
    if (was_wrong) report_health();
    // The cluster's time continues from the snapshot's.
    context_.tell(ActorName::replicator, progress(/*overloaded=*/false));
    const StoredConfiguration& configuration = state_.configuration();
    context_.tell(ActorName::replicator,
                  StateInstalled{snapshot, true, configuration.index, configuration.body});
    on_damage(state_.damage());
}

// ---- a state that has diverged or is damaged

void StateMachine::on(const CompareDigest& question, const Envelope& envelope) {
    verdicts_.on(question, envelope);
}

void StateMachine::on(const DigestVerdict& verdict, const Envelope&) {
    if (verdicts_.on(verdict)) report_health();
}

void StateMachine::on(const FindDivergence& question, const Envelope& envelope) {
    verdicts_.on(question, envelope);
}

void StateMachine::on(const DivergenceFound& found, const Envelope& envelope) {
    verdicts_.on(found, envelope);
}

void StateMachine::on(const DivergenceLoaded& loaded, const Envelope&) {
    verdicts_.on(loaded);
    report_health();
}

// Stops using the state, unless `what` is empty. The executed part of a half-done batch is
// worthless, and a flush would make the damage durable.
void StateMachine::on_damage(const std::string& what) {
    if (what.empty() || damage_) return;
    if (applier_.unreported()) {
        // Clients get the outcomes of the complete batches. The gathered events are discarded,
        // because some of them may belong to the half-done batch.
        gateway_.send_keyring_if_changed();
        context_.tell(ActorName::gateway, applier_.take_outcomes());
        watches_.registry().applied(state_.applied().index);
    }
    damage_ = {state_.applied().index, what};
    applier_.abandon();
    watches_.drop_log_read();
    snapshots_.drop();
    flush_readers_.drop();
    report_health();
    reads_.refuse_all();
    retry_early_requests();
}

void StateMachine::report_health() {
    const std::optional<Divergence>& diverged = verdicts_.diverged();
    if (damage_)
        context_.report(
            LogLevel::error, {Incident::state_wrong},
            damage_->what +
                ". This node serves no data until it has received an intact state from the leader; "
                "check its disk. If raftbus status shows no node with an intact state, keep all "
                "directories and restore the last backup into a new cluster (raftbus restore), "
                "which loses all later writes");
    else if (diverged)
        context_.report(LogLevel::error, {Incident::state_wrong}, verdicts_.explanation());
    else
        context_.log(LogLevel::info, "the state of this node is intact again");
    for (const ActorName actor : {ActorName::replicator, ActorName::gateway})
        context_.tell(actor, judgement());
}

StateJudged StateMachine::judgement() const {
    return {
        .diverged = verdicts_.diverged(), .damaged = damage_, .stalled = stall_watch_.stalled()};
}

}  // namespace raftbus
