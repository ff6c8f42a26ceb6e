// SPDX-License-Identifier: MPL-2.0
#include "actors/storage/storage_actor.hpp"

#include <algorithm>
#include <utility>

#include "actors/dispatch.hpp"
#include "base/check.hpp"

namespace raftbus {

template class ActorOf<StorageActor, StorageActor::Inbox>;

namespace {

constexpr TimerId kRetryTimer = 1;
constexpr TimerId kIdleTimer = 2;
constexpr TimerId kTrimTimer = 3;
constexpr TimerId kOfferTimer = 4;
constexpr JobId kSideloadJob = 1;
constexpr Duration kOfferFor = 5s;
constexpr Duration kRetryAfter = 100ms;
constexpr Duration kMeasureAfter = 1s;  // while room is limited, but not about to run out
// The log is sealed after one to two of these without a write.
constexpr Duration kIdleAfter = 10ms;
// After this long without a write, the log removes the files that it keeps for the next load: a few
// at a time, because each may take a disk a while.
constexpr Duration kTrimAfter = 2s;
constexpr Duration kTrimEvery = 100ms;
static_assert(2 * kIdleAfter < kTrimAfter, "a log is sealed before it is trimmed");

// The first index that the request changes; 0: it changes nothing.
LogIndex begin_of(const Append& append) {
    if (append.truncate_from) return append.truncate_from;
    return append.batches.empty() ? LogIndex(0) : append.batches.front().header.first;
}

}  // namespace

StorageActor::StorageActor(Context& context, Log& log, std::string repair_advice)
    : context_(context),
      log_(log),
      repair_advice_(std::move(repair_advice)),
      retry_timer_(timers_, kRetryTimer, [this] { on_retry_timer(); }),
      idle_timer_(timers_, kIdleTimer, [this] { on_idle_timer(); }),
      trim_timer_(timers_, kTrimTimer, [this] { on_trim_timer(); }),
      offer_timer_(timers_, kOfferTimer, [this] { log_.offer({}); }) {}

Log& StorageActor::disk() {
    context_.pass_on_messages();
    return log_;
}

void StorageActor::start() {
    if (const std::optional<Divergence> diverged = log_.stored_divergence())
        context_.tell(ActorName::state_machine, DivergenceLoaded{*diverged});
    look_ahead();
}

void StorageActor::on(const SaveHardState& save, const Envelope& envelope) {
    CHECK(waiting_saves_.empty() || save.term >= waiting_saves_.back().save.term,
          "terms never decrease");
    waiting_saves_.push_back({envelope, save});
    stage_saves();
}

void StorageActor::on(const SavePromise& save, const Envelope& envelope) {
    context_.reply(envelope, PromiseSaved{disk().store_promise(save.length)});
}

void StorageActor::on(const SaveDivergence& save, const Envelope&) {
    if (disk().store_divergence(save.diverged)) return;
    context_.log(LogLevel::error,
                 "the disk is full, so this node would forget at a restart that its state has "
                 "diverged. Before you start it again, free some space, then " +
                     repair_advice_);
}

void StorageActor::on(const Append& append, const Envelope& envelope) {
    if (waiting_changes_.empty()) return take(append, envelope);
    CHECK(std::holds_alternative<RestartLog>(waiting_changes_.front().change),
          "an append waits only behind a restart");
    waiting_changes_.push_back({envelope, append});
}

void StorageActor::take(const Append& append, const Envelope& envelope) {
    if (stage(append))
        burst_.push_back({envelope, Appended{append.request}});
    else
        burst_.push_back({envelope, AppendRefused{append.request}});
}

void StorageActor::on(const Sideload& sideload, const Envelope&) {
    if (sideloads_.size() == 2) {
        context_.tell(ActorName::replicator, Sideloaded{sideloads_.back().name});
        sideloads_.pop_back();
    }
    sideloads_.push_back(sideload);
    if (sideloads_.size() == 1) begin_sideload();
}

void StorageActor::begin_sideload() {
    sideloaded_ = std::make_shared<SideloadedBody>();
    context_.run_in_background(kSideloadJob, JobKind::ordered,
                               [&log = log_, into = sideloaded_, body = sideloads_.front().body] {
                                   *into = log.sideload(body);
                               });
}

void StorageActor::on_job_done(JobId job) {
    CHECK(job == kSideloadJob, "there are no other jobs");
    log_.offer(std::exchange(*sideloaded_, {}));
    offer_timer_.start(kOfferFor);
    context_.tell(ActorName::replicator, Sideloaded{sideloads_.front().name});
    sideloads_.pop_front();
    if (!sideloads_.empty()) begin_sideload();
}

// A restart is never refused: it waits for room. All later appends wait behind it, because they are
// answered in order.
void StorageActor::on(const RestartLog& restart, const Envelope& envelope) {
    waiting_changes_.push_back({envelope, restart});
    take_waiting_changes();
}

void StorageActor::take_waiting_changes() {
    while (!waiting_changes_.empty()) {
        const WaitingChange next = waiting_changes_.front();
        if (const auto* restart = std::get_if<RestartLog>(&next.change)) {
            write_burst();
            if (!disk().restart_after(restart->after)) {
                note_room(false);
                if (!retry_timer_.running()) retry_timer_.start(kRetryAfter);
                return;
            }
            CHECK(log_.last() == restart->after, "the log continues after that entry");
            refused_from_.reset();
            burst_.push_back({next.envelope, Appended{restart->request}});
            waiting_changes_.pop_front();
        } else {
            waiting_changes_.pop_front();
            take(std::get<Append>(next.change), next.envelope);
        }
    }
}

bool StorageActor::stage(const Append& append) {
    const LogIndex begin = begin_of(append);
    if (!begin) return true;
    CHECK(append.batches.empty() || append.batches.front().header.first == begin,
          "new entries take the place of those that are truncated");
    if (refused_from_ && begin > *refused_from_) return false;
    // A refused request may have been meant to truncate the entries from `begin` on.
    const LogIndex truncate_from = refused_from_ ? begin : append.truncate_from;
    const bool room = disk().stage(truncate_from, append.batches, append.essential);
    if (room)
        refused_from_.reset();
    else
        refused_from_ = begin;
    staged_ = staged_ || room;
    only_ticks_ = append.batches.size() == 1 && append.batches[0].header.kind == BatchKind::tick;
    note_room(room);
    return room;
}

void StorageActor::stage_saves() {
    while (!waiting_saves_.empty()) {
        const auto& [envelope, save] = waiting_saves_.front();
        if (!disk().stage(HardState{save.term, save.vote})) return await_room_for_saves();
        staged_ = true;
        burst_.push_back({envelope, HardStateSaved{save.request}});
        waiting_saves_.pop_front();
    }
    saves_refused_ = false;
}

void StorageActor::await_room_for_saves() {
    CHECK(!waiting_saves_.empty(), "one of them found no room");
    if (!std::exchange(saves_refused_, true))
        context_.log(LogLevel::error,
                     "no disk space for the term and vote: this node cannot take part in elections "
                     "until space is freed");
    if (!retry_timer_.running()) retry_timer_.start(kRetryAfter);
}

void StorageActor::on_retry_timer() {
    stage_saves();
    take_waiting_changes();
    look_ahead();
}

void StorageActor::on_idle_timer() {
    CHECK(activity_ == Activity::active || activity_ == Activity::idle,
          "a write starts the timer, and it runs until the log is sealed");
    if (activity_ == Activity::active) {
        activity_ = Activity::idle;
        idle_timer_.start(kIdleAfter);
    } else {
        activity_ = Activity::seal_due;
    }
}

void StorageActor::on_trim_timer() {
    CHECK(activity_ == Activity::sealed, "a write stops the timer");
    activity_ = Activity::trim_due;
}

void StorageActor::on_drained() {
    write_burst();
    if (activity_ == Activity::seal_due) {
        disk().seal();
        activity_ = Activity::sealed;
        if (log_.has_surplus()) trim_timer_.start(only_ticks_ ? kTrimEvery : kTrimAfter);
    } else if (activity_ == Activity::trim_due) {
        disk().trim();
        activity_ = Activity::sealed;
        if (log_.has_surplus()) trim_timer_.start(kTrimEvery);
    }
}

void StorageActor::write_burst() {
    if (std::exchange(staged_, false)) {
        sync_(disk());
        look_ahead();
        activity_ = Activity::active;
        trim_timer_.stop();
        if (!idle_timer_.running()) idle_timer_.start(kIdleAfter);
    }
    // A commit waits for an acknowledgement, so those leave before the log is read or compacted.
    const auto needs_disk = [](const Pending& pending) {
        return std::holds_alternative<ReadLog>(pending.rest) ||
               std::holds_alternative<Compact>(pending.rest);
    };
    const std::vector<Pending> burst = std::exchange(burst_, {});
    for (const Pending& pending : burst)
        if (!needs_disk(pending)) answer(pending);
    for (const Pending& pending : burst)
        if (needs_disk(pending)) answer(pending);
}

void StorageActor::answer(const Pending& pending) {
    CHECK(!staged_, "the burst is durable");
    std::visit(
        [&]<class Rest>(const Rest& rest) {
            if constexpr (std::is_same_v<Rest, ReadLog>)
                context_.reply(pending.envelope, read(rest));
            else if constexpr (std::is_same_v<Rest, Compact>)
                context_.reply(pending.envelope, compact(rest));
            else
                context_.reply(pending.envelope, rest);
        },
        pending.rest);
}

LogRead StorageActor::read(const ReadLog& read) {
    return {read.request, log_.first(), log_.last().index, disk().read(read.from, read.bytes_max)};
}

Compacted StorageActor::compact(const Compact& compact) {
    const bool keep = compact.keep_for_followers && room_ && !told_.nearly_full;
    // An installed snapshot may reach beyond entries that a refused request has yet to replace.
    const LogIndex settled = refused_from_ ? refused_from_->previous() : log_.last().index;
    disk().compact(std::min(compact.flushed, settled), keep ? Log::Keep::tail : Log::Keep::nothing);
    if (told_.room) look_ahead();
    // The state may give back files now, too.
    if (activity_ == Activity::sealed && !trim_timer_.running()) trim_timer_.start(kTrimAfter);
    return {log_.before_first(), compact.flushed, compact.ask};
}

void StorageActor::note_room(bool room) {
    if (room == room_) return;
    room_ = room;
    if (room)
        context_.log(LogLevel::info, "disk space is available again: the Raft log accepts writes");
    else
        context_.log(LogLevel::error,
                     "no disk space for another log segment: the Raft log accepts no writes until "
                     "space is freed");
}

// Nobody says when there is room again, so it keeps looking.
void StorageActor::look_ahead() {
    const LogRoom room = log_.room();
    if (std::exchange(told_, room) != room) context_.tell(ActorName::replicator, room);
    if (room.room && !retry_timer_.running())
        retry_timer_.start(room.nearly_full ? kRetryAfter : kMeasureAfter);
}

std::string StorageActor::describe() const {
    return "storage, log to " + std::to_string(log_.last().index.value);
}

}  // namespace raftbus
