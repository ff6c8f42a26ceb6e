// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/state_machine.hpp"

#include <algorithm>
#include <utility>

#include "actors/dispatch.hpp"
#include "messages/check.hpp"
#include "storage/disk/disk.hpp"
#include "storage/kv/metadata/parts.hpp"

namespace raftbus {

template class ActorOf<StateMachine, StateMachineInbox>;

StateMachine::StateMachine(Context& context, KvState& state, EntryId log_end,
                           std::uint64_t past_piece_bytes, std::uint64_t work_max,
                           std::uint64_t txn_answer_bytes_max)
    : context_(context),
      state_(state),
      audit_(context, {kWriteAudit, kReadAudit, kGatherAudit}),
      archive_(context, kWriteArchive, kGatherArchive),
      values_(state.values()),
      reader_(context, values_, kFetch),
      collector_(context, values_, {kCollect, kSweep, kCollectTick, kCollectPause}),
      answer_bytes_max_(txn_answer_bytes_max),
      work_max_(work_max),
      work_(work_max),
      next_turn_(context, kNextTurn),
      log_end_(log_end),
      flush_again_(context, kFlushAgain),
      snapshots_(context, {[&state] { return state.begin_snapshot(); }, kMakeSnapshot,
                           kReadSnapshot, kSnapshotIdle}),
      backups_(context, {[&state] { return state.begin_snapshot(); }, kMakeBackup, kReadBackup,
                         kBackupIdle}),
      incoming_(context, [&state] { return state.receive_snapshot(); }),
      past_piece_bytes_(past_piece_bytes),
      watches_(past_piece_bytes) {
    CHECK(work_max > 0, "a burst without work gets nowhere");
    watches_.look_back_in(state.past());
}

void StateMachine::start() {
    digests_.begin(state_.applied().index, state_.digest());
    maybe_another_incarnation();
    maybe_tell_keyring();
    maybe_tell_settings();
    queries_.applied();
    damaged(state_.damage());
    if (state_.flushed().index) tell_flushed(0);
    maybe_settle();
}

void StateMachine::on_drained() {
    answered_bytes_ = 0;
    last_work_ = work_.spent();
    most_work_ = std::max(most_work_, last_work_);
    work_ = Work(work_max_);
    maybe_install();
    maybe_flush();
    collector_.go_on(may_apply() && !install_due_ && !flush_put_off_);
    maybe_read_log();
}

void StateMachine::on_timer(TimerId timer) {
    if (next_turn_.fired(timer)) return go_on();
    snapshots_.on_timer(timer);
    backups_.on_timer(timer);
    audit_.on_timer(timer);
    archive_.writer.on_timer(timer);
    queries_.on_timer(timer, readable());
    collector_.on_timer(timer);
    flush_again_.fired(timer);
}

void StateMachine::on_job_done(JobId job) {
    if (snapshots_.on_job_done(job)) return damaged(snapshots_.take_damage());
    if (backups_.on_job_done(job)) return damaged(backups_.take_damage());
    if (collector_.on_job_done(job)) return collector_found(collector_.take_damage());
    if (job == kFetch) return fetched();
    if (job == kInstall) return installed();
    if (job == kLeftovers) return;
    if (audit_.on_job_done(job) || archive_.writer.on_job_done(job)) {
        if (!to_apply_.empty() && !apply_waits()) go_on_later();
        return;
    }
    if (job == kExplore) return explored();
    CHECK(job == kFlush, "there are no other jobs");
    flushed();
}

std::string StateMachine::describe() const {
    return "state machine that has applied " + to_text(state_.applied());
}

// ---- applying

void StateMachine::on(const Apply& apply, const Envelope& envelope) {
    CHECK(!install_due_);
    CHECK(!in<Installing>(), "nothing is applied while the state is replaced");
    if (damage_) return;  // the replicator hears of it, and sends this again to the next state
    for (const Batch& batch : apply.batches) {
        CHECK(to_apply_.empty() || batch.header.first == to_apply_.back().header.end(),
              "the replicator leaves no gaps");
        to_apply_.push_back(batch);
    }
    applying_ = envelope;
    apply_queued();
}

// Applies as much as this burst has work for. The results are sent once no batch is half done:
// until then the state is between two indexes.
void StateMachine::apply_queued() {
    CHECK(may_apply(), "a damaged state is applied to no more");
    const std::string damage = damage_in([this] { apply_batches(); });
    state_.tell_changes_to(nullptr);
    if (!damage.empty()) return damaged(damage);
    if (!to_apply_.empty() && !apply_waits()) go_on_later();
    if (untold_ && !mid_batch_) tell_applied();
}

void StateMachine::apply_batches() {
    const NodeId self = context_.self().node;
    while (!to_apply_.empty() && work_.left() && !apply_waits()) {
        const Batch& batch = to_apply_.front();
        if (batch.header.last() > state_.applied().index) {  // else sent again after a start
            const bool ours =
                batch.header.origin == self && batch.header.kind == BatchKind::commands;
            const std::size_t before = outcomes_.size();
            // The first watch may have just begun.
            state_.tell_changes_to(archive_.sink(batch.header, !mid_batch_, watches_.sink(&work_)));
            mid_batch_ = !state_.apply_some(batch, ours ? &outcomes_ : nullptr, work_);
            bound_answers(before);
            if (mid_batch_) {
                archive_.paused(batch.header, state_.parts().incarnation.id);
                reader_.fetch();
                apply_explores_ = !values_.awaited() && explore();
                continue;
            }
            if (ours)
                done_.batches.push_back({batch.header.proposal, std::exchange(outcomes_, {})});
            digests_.applied(state_.applied().index, state_.digest());
            audit_.applied(batch, state_.outcome_notes());
            archive_.applied(batch.header, state_.parts().incarnation.id);
        }
        mid_batch_ = !audit_.record(state_.outcome_notes(), work_);
        if (mid_batch_) continue;
        const bool configures = batch.header.kind == BatchKind::config;
        to_apply_.pop_front();
        untold_ = true;
        // The next batches may be of another incarnation: watches hear of that first.
        if (configures) tell_applied();
    }
}

// A transaction's answer is kept until its batch is done. Beyond the bound it is dropped: the
// gateway gets an empty one, and tells the client.
void StateMachine::bound_answers(std::size_t first) {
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

void StateMachine::tell_applied() {
    CHECK(!mid_batch_, "a half-done batch is shown to nobody");
    untold_ = false;
    answer_bytes_ = 0;
    OutcomesReady ready = std::exchange(done_, {});
    ready.index = state_.applied().index;
    ready.term = state_.applied().term;
    const Cause cause = applying_.as_cause();
    context_.tell(
        ActorName::replicator,
        Applied{ready.index, state_.clock(), state_.due(), state_.digest(), values_.overloaded()},
        cause);
    maybe_tell_keyring();
    maybe_tell_settings();
    queries_.applied();
    tell(watches_.applied(ready.index));
    if (maybe_another_incarnation()) tell(watches_.jumped(ready.index));
    context_.tell(ActorName::gateway, std::move(ready), cause);
    take_up_waiting();
}

void StateMachine::maybe_tell_keyring() {
    const auth::Keyring& keyring = state_.keyring();
    if (keyring.changed() <= keyring_told_) return;
    keyring_told_ = keyring.changed();
    context_.tell(ActorName::gateway,
                  KeyringChanged{state_.applied().index, SharedBytes::own(keyring.encode())});
}

void StateMachine::maybe_tell_settings() {
    if (state_.parts().settings == settings_told_) return;
    settings_told_ = state_.parts().settings;
    context_.tell(ActorName::gateway, SettingsChanged{settings_told_});
}

// Takes up the requests that waited for this index, for the end of a batch or for an install.
void StateMachine::take_up_waiting() {
    CHECK(at_one_index(), "they wait for that");
    begin_due_watches();
    if (const auto read = std::exchange(log_read_due_, nullptr))
        tell(watches_.read(*read, state_.outcome_notes(), state_.applied().index));
    maybe_settle();
    answer_waiting();
    if (const auto due = digests_.due()) answer(*due);
}

void StateMachine::go_on_later() {
    if (!next_turn_.running()) next_turn_.start(Duration(0));
}

// Looks up in the background what a batch or a scan needs to continue. True: that is under way, and
// they are tried again when it is done.
bool StateMachine::explore() {
    if (exploring_) return true;
    auto work = state_.begin_skip_tombstones();
    if (!work) return false;
    exploring_ = true;
    context_.run_in_background(kExplore, [damage = explore_damage_, work = std::move(work)] {
        *damage = damage_in(work);
    });
    return true;
}

void StateMachine::explored() {
    CHECK(exploring_, "an exploration was begun");
    exploring_ = apply_explores_ = reads_explore_ = false;
    state_.end_skip_tombstones();
    const std::string damage = std::exchange(*explore_damage_, {});
    if (!damage.empty()) return damaged(damage);
    go_on();
}

// Damage of a state that is being replaced is found again if it stays.
void StateMachine::fetched() {
    const std::string damage = reader_.on_job_done();
    if (!in<Installing>()) damaged(damage);
    go_on();
}

// Reads and entries take turns at being first, so that neither waits for ever.
void StateMachine::go_on() {
    if (!may_apply()) return;
    reads_first_ = !reads_first_;
    if (reads_first_) answer_waiting();
    if (!to_apply_.empty()) apply_queued();
    answer_waiting();
}

void StateMachine::on(const AskReport& ask, const Envelope& envelope) {
    StateReport answer = in<Installing>() ? std::get<Installing>(phase_).before : report();
    answer.ask = ask.ask;
    context_.reply(envelope, answer);
}

StateReport StateMachine::report() const {
    CHECK(!in<Installing>(), "a state that is being replaced is not read");
    StateReport report;
    report.applied = state_.applied().index;
    report.digest = damage_ ? digests_.newest() : state_.digest();
    report.keys = state_.keys();
    report.diverged = digests_.diverged();
    report.most_work = most_work_;
    report.damaged = damage_;
    report.values = values_.usage();
    const KvParts& parts = state_.parts();
    report.counts = {parts.sessions.size(),
                     parts.expiries.size(),
                     state_.flushed().index,
                     incoming_.size(),
                     incoming_.received(),
                     parts.leases.ids().size(),
                     parts.past.first({}, report.applied),
                     parts.past.bytes()};
    return report;
}

// ---- digests

void StateMachine::on(const CompareDigest& question, const Envelope& envelope) {
    if (const auto known = digests_.on(question, envelope)) answer(*known);
}

void StateMachine::answer(const DigestHistory::Answer& answer) {
    context_.reply(answer.asked, answer.reply);
}

void StateMachine::on(const DigestVerdict& verdict, const Envelope&) {
    if (digests_.on(verdict)) tell_judged();
}

// ---- watches

void StateMachine::on(const Watch& watch, const Envelope& envelope) {
    if (!watch.from && !settled()) return early_.push_back({envelope, watch});
    if (!at_one_index() || watch.at > state_.applied().index)
        watches_due_.emplace(watch.at, watch);
    else
        begin_watch(watch);
}

void StateMachine::begin_watch(const Watch& watch) {
    CHECK(at_one_index(), "a watch begins between two batches");
    if (watch.previous) queries_.pin_for({std::string(watch.key.view()), watch.prefix}, watch.from);
    tell(watches_.add(watch, state_.applied().index, state_.outcome_notes().first()));
}

void StateMachine::begin_due_watches() {
    while (!watches_due_.empty() && watches_due_.begin()->first <= state_.applied().index)
        begin_watch(watches_due_.extract(watches_due_.begin()).mapped());
}

// True if the state has moved from one incarnation of the cluster to another.
bool StateMachine::maybe_another_incarnation() {
    const StoredConfiguration& stored = state_.configuration();
    if (stored.index == configured_) return false;
    configured_ = stored.index;
    const Result<Configuration> configuration = decode_configuration(stored.body.view());
    if (!configuration || configuration->incarnation.id == incarnation_.id) return false;
    const bool another =
        incarnation_.id != 0 || configuration->incarnation.cause != Incarnation::Cause::formed;
    incarnation_ = configuration->incarnation;
    watches_.belongs_to(incarnation_);
    return another;
}

void StateMachine::on(const Unwatch& unwatch, const Envelope&) {
    std::erase_if(watches_due_, [&](const auto& due) { return due.second.watch == unwatch.watch; });
    std::erase_if(early_, [&](const EarlyRequest& early) {
        const auto* watch = std::get_if<Watch>(&early.request);
        return watch && watch->watch == unwatch.watch;
    });
    watches_.remove(unwatch.watch);
}

void StateMachine::on(const WatchCredit& credit, const Envelope&) {
    watches_.go_on(credit.watch);
}

void StateMachine::maybe_read_log() {
    if (!may_apply()) return;
    const std::optional<LogIndex> from = watches_.begin_read();
    if (!from) return;
    last_request_ = last_request_.next();
    context_.tell(ActorName::storage, ReadLog{last_request_, *from, past_piece_bytes_});
}

// Once the state is being replaced, watches are told nothing more of the old log.
void StateMachine::on(const LogRead& read, const Envelope&) {
    if (audit_.on(read, may_apply() ? &state_.outcome_notes() : nullptr)) return;
    CHECK(read.request == last_request_, "one piece is read at a time");
    if (!may_apply()) return watches_.forget_read();
    if (mid_batch_) {
        log_read_due_ = std::make_unique<LogRead>(read);
        return;
    }
    tell(watches_.read(read, state_.outcome_notes(), state_.applied().index));
}

void StateMachine::on(const LogCompacted& compacted, const Envelope&) {
    collector_.look_again();
    if (may_apply()) state_.log_begins_at(compacted.first);
}

void StateMachine::tell(WatchRegistry::News news) {
    for (const Watching& watching : news.begun) context_.tell(ActorName::gateway, watching);
    if (!news.events.shares.empty()) context_.tell(ActorName::gateway, std::move(news.events));
    for (const WatchEnded& ended : news.ended) context_.tell(ActorName::gateway, ended);
}

}  // namespace raftbus
