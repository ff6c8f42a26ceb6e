// SPDX-License-Identifier: MPL-2.0
#include "actors/replicator/raft_log.hpp"

#include <algorithm>
#include <limits>

namespace raftbus {
namespace {

constexpr Duration kMakeRoomEvery = std::chrono::seconds(1);
constexpr std::uint64_t kRetryBytesStep = 256;
// A body of up to this size may be a part of a receive buffer many times as large, which the tail
// would keep alive without counting it.
constexpr std::size_t kSharesItsMemory = 8 << 10;

Configuration decoded(const SharedBytes& body) {
    Result<Configuration> configuration = decode_configuration(body.view());
    CHECK(configuration.ok(), "leaders write only valid configurations, and checksums guard them");
    return std::move(*configuration);
}

Configurations found_at_start(const RaftOptions& options, const RecoveredLog& recovered,
                              const StoredConfiguration& configured) {
    Configurations found({{}, configuration_of(options.members)});
    if (configured.index) found = Configurations({configured.index, decoded(configured.body)});
    for (const StoredConfiguration& stored : recovered.configurations)
        if (stored.index > configured.index) found.append(stored.index, decoded(stored.body));
    return found;
}

}  // namespace

RaftLog::RaftLog(Context& context, const RaftOptions& options, const RecoveredLog& recovered,
                 LogIndex applied, WallTime clock, const StoredConfiguration& configured)
    : context_(context),
      options_(options),
      tail_(recovered),
      configurations_(found_at_start(options, recovered, configured)),
      unsent_from_(recovered.last.index.next()),
      commit_(std::max(applied, recovered.committed.index)),
      clock_(clock),
      newest_time_(std::max(recovered.newest_time, clock)),
      newest_since_(context.now()),
      handed_(applied),
      applied_(applied) {
    CHECK(applied <= recovered.last.index, "the state is never ahead of the log");
    CHECK(commit_ <= recovered.last.index, "storage reports as committed only what it still has");
}

LogIndex RaftLog::durable() const {
    return std::min(on_disk_.durable(last().index), unsent_from_.previous());
}

// The entry was made before this node got it, so the sum is never ahead of the true time.
WallTime RaftLog::cluster_time() const {
    if (!newest_time_ || time_ran_until_ <= newest_since_) return newest_time_;
    return WallTime(newest_time_.value + (time_ran_until_ - newest_since_).count());
}

bool RaftLog::storage_answers(Duration limit) const {
    const auto since = on_disk_.waiting_since();
    return !since || context_.now() - *since <= limit;
}

void RaftLog::append(Batch batch, RequestId request) {
    requests_.add(batch.header.first, batch.header.last(), request);
    uncommitted_.add(batch.header.last(), batch.bytes());
    if (batch.header.kind == BatchKind::config)
        configurations_.append(batch.header.first, decoded(batch.body));
    newest_time_ = std::max(newest_time_, batch.header.time);
    newest_since_ = context_.now();
    if (!batch.body.empty() && batch.body.size() <= kSharesItsMemory)
        batch.body = SharedBytes::copy(batch.body.view());
    tail_.append(std::move(batch));
}

// The truncation is a request of its own, so that it happens even if there is no room for the new
// entries.
void RaftLog::truncate_from(LogIndex index) {
    CHECK(index > commit_, "committed entries are never truncated");
    flush();
    tail_.truncate_from(index);
    requests_.truncate_from(index);
    configurations_.truncate_from(index);
    uncommitted_.truncate_from(index);
    newest_time_ = std::max(clock_, tail_.last_time().value_or(WallTime()));
    if (index >= unsent_from_) return;  // storage never had it
    unsent_from_ = index;
    const StorageNumber request = next_request();
    on_disk_.asked(request, index, context_.now());
    context_.tell(ActorName::storage, Append{request, index, {}});
}

void RaftLog::flush() {
    constexpr auto kAll = std::numeric_limits<std::uint64_t>::max();
    if (unsent_from_ <= last().index && !out_of_space_) send_unsent(kAll);
}

// Sends at least one batch. A refused entry that is still not committed probably needs this node
// for its quorum. The entry then blocks all later reads and deletions, so it counts as essential.
void RaftLog::send_unsent(std::uint64_t bytes_max) {
    CHECK(!out_of_space_ || on_disk_.idle(),
          "while the disk is full one request is tried at a time");
    const StorageNumber request = next_request();
    on_disk_.asked(request, unsent_from_, context_.now());
    std::vector<Batch> batches = tail_.batches_from(unsent_from_, bytes_max);
    CHECK(!batches.empty(), "memory keeps entries until they are durable");
    const bool essential = out_of_space_ && unsent_from_ > commit_;
    const LogIndex after = std::exchange(unsent_from_, batches.back().header.end()).previous();
    context_.tell(ActorName::storage, Append{request, {}, std::move(batches), essential},
                  cause_for(after, unsent_from_.previous()));
}

// A request is stored whole or not at all. So after a refusal the log begins with one batch, and
// doubles the size of its requests as long as they fit.
void RaftLog::on(const Appended& done) {
    on_disk_.acknowledged(done.request);
    if (!out_of_space_ || !on_disk_.idle()) return;
    retry_bytes_ = std::min(2 * retry_bytes_ + kRetryBytesStep, options_.append_bytes_max);
    write_what_was_refused();
}

void RaftLog::on(const AppendRefused& refused) {
    const auto from = on_disk_.refused(refused.request);
    retry_bytes_ = 0;
    if (!from) return;
    unsent_from_ = std::min(unsent_from_, *from);
    if (std::exchange(out_of_space_, true)) return;
    context_.report(LogLevel::error, {Incident::log_full},
                    "no disk space for the Raft log: writes are refused until space is freed");
    make_room();
}

void RaftLog::on(const LogRoom& room) {
    if (std::exchange(room_, room).nearly_full == room.nearly_full) return;
    if (!room.nearly_full)
        return context_.log(LogLevel::info,
                            "disk space for another log segment is available again");
    context_.report(LogLevel::warning, {Incident::log_full},
                    "no disk space for another log segment: free some space, or delete keys");
    make_room();
}

void RaftLog::want_room() {
    room_request_.wanted_until = context_.now() + kMakeRoomEvery;
}

// The log can be compacted up to what is flushed. Asked for again from time to time, since more is
// applied by then.
void RaftLog::make_room() {
    room_request_.asked = context_.now();
    context_.tell(ActorName::state_machine, FlushState{});
}

// Waits until no request is outstanding: those that were sent before the refusal arrived will be
// refused, too.
void RaftLog::retry_after_refusal() {
    if (frees_room() && context_.now() - room_request_.asked >= kMakeRoomEvery) make_room();
    if (out_of_space_ && on_disk_.idle()) write_what_was_refused();
}

// The log is out of space until everything is written that there was no room for.
void RaftLog::write_what_was_refused() {
    if (unsent_from_ <= last().index) return send_unsent(retry_bytes_);
    out_of_space_ = false;
    context_.log(LogLevel::info, "disk space for the Raft log is available again");
}

void RaftLog::commit_to(LogIndex index) {
    CHECK(index <= last().index, "only entries in the log can be committed");
    commit_ = std::max(commit_, index);
    uncommitted_.release_to(commit_);
}

void RaftLog::feed_state_machine() {
    if (installing_) return;
    const LogIndex limit = std::min(commit_, durable());
    // Memory need not keep entries for a damaged state. The next one is given them from the disk.
    if (state_wanted_) {
        requests_.forget_to(limit);
        return tail_.evict(options_.tail_bytes_max, limit, options_.tail_batches_max);
    }
    while (handed_ < limit && applying_.bytes() < options_.apply_bytes_max && !reading_) {
        auto batches = tail_.batches_from(handed_.next(), options_.append_bytes_max);
        if (batches.empty()) {
            reading_ = next_request();
            context_.tell(ActorName::storage,
                          ReadLog{*reading_, handed_.next(), options_.append_bytes_max});
        } else if (!hand_over(std::move(batches), limit)) {
            break;
        }
    }
    // What a slow state machine was not given yet may leave memory, too: it is on the disk.
    tail_.evict(options_.tail_bytes_max, limit, options_.tail_batches_max);
    requests_.forget_to(std::min(handed_, limit));
}

// False if no whole batch is committed. A commit index inside a batch comes only from a peer that
// lies; the batch waits until all of it is committed.
bool RaftLog::hand_over(std::vector<Batch> batches, LogIndex limit) {
    while (!batches.empty() && batches.back().header.last() > limit) batches.pop_back();
    if (batches.empty()) return false;
    CHECK(batches.front().header.first == handed_.next(),
          "the state machine is given entries without gaps");
    std::uint64_t bytes = 0;
    for (const Batch& batch : batches) bytes += batch.bytes();
    const Cause cause = cause_for(handed_, batches.back().header.last());
    handed_ = batches.back().header.last();
    applying_.add(handed_, bytes);
    context_.tell(ActorName::state_machine, Apply{std::move(batches)}, cause);
    return true;
}

void RaftLog::on(const Applied& applied) {
    CHECK(applied.index <= handed_ || installing_, "only entries that it was given are applied");
    applying_.release_to(applied.index);
    applied_ = applied.index;
    clock_ = std::max(clock_, applied.clock);
    if (clock_ > newest_time_) {
        newest_time_ = clock_;
        newest_since_ = context_.now();
    }
    due_ = applied.due;
    needs_ticks_ = applied.needs_ticks;
    overloaded_ = applied.overloaded;
    state_ = {applied.index, applied.digest};
}

bool RaftLog::on(const LogRead& read) {
    if (reading_ != read.request) return false;
    reading_.reset();
    if (installing_ || state_wanted_) return true;
    CHECK(!read.batches.empty(), "the log keeps committed entries until they are applied");
    hand_over(read.batches, std::min(commit_, durable()));
    return true;
}

StorageNumber RaftLog::read_for_peer(LogIndex from, std::uint64_t bytes_max) {
    CHECK(from >= tail_.first());
    CHECK(from <= last().index, "only entries in the log can be read");
    const StorageNumber request = next_request();
    context_.tell(ActorName::storage, ReadLog{request, from, bytes_max});
    return request;
}

// ---- compaction and snapshots

void RaftLog::on(const Flushed& flushed) {
    const bool keep = flushed.ask == 0 && !(room_.room && room_wanted());
    context_.tell(ActorName::storage, Compact{flushed.index, keep, flushed.ask});
}

void RaftLog::on(const Compacted& compacted) {
    tail_.disk_begins_after(compacted.before_first);
    configurations_.begin_at(commit_);
}

void RaftLog::install(const SnapshotName& snapshot) {
    CHECK(!installing_);
    CHECK(needs_snapshot(snapshot.last.index), "a snapshot never takes the state back");
    installing_ = snapshot;
    context_.tell(ActorName::state_machine, InstallState{snapshot});
}

void RaftLog::on(const StateInstalled& installed) {
    CHECK(installing_ == installed.snapshot, "one snapshot at a time");
    installing_.reset();
    if (!installed.installed) return;
    reading_.reset();
    applying_.clear();
    machine_hash_.reset();
    state_wanted_ = LogIndex();
    const EntryId last = installed.snapshot.last;
    if (last.index <= commit_ || tail_.term_at(last.index) == last.term) {
        // A damaged state may have been given more than it applied. The log still has everything
        // after the snapshot, because it is compacted only up to what was flushed.
        handed_ = last.index;
    } else {
        discard_for(last);
        // Raft §7: the snapshot's configuration is in force, and none of the old log's.
        if (installed.configured)
            configurations_ =
                Configurations({installed.configured, decoded(installed.configuration)});
        else
            configurations_.truncate_from(LogIndex(1));
    }
}

// Raft §7, Figure 13, step 7: "discard the entire log". It does not have the snapshot's last entry,
// so nothing in it is worth keeping.
void RaftLog::discard_for(EntryId snapshot_last) {
    CHECK(snapshot_last.index > commit_,
          "committed entries are dropped only for a snapshot that has them");
    tail_.restart_after(snapshot_last);
    requests_.clear();
    uncommitted_.clear();
    newest_time_ = clock_;
    commit_ = handed_ = snapshot_last.index;
    unsent_from_ = snapshot_last.index.next();
    const StorageNumber request = next_request();
    on_disk_.asked_to_restart(request, unsent_from_, context_.now());
    context_.tell(ActorName::storage, RestartLog{request, snapshot_last});
}

LogEndReport RaftLog::end_report() const {
    LogEndReport end{.durable = durable()};
    for (LogIndex index = last().index; index && end.terms.size() < LogEndReport::kEntries;
         --index.value) {
        const std::optional<Term> term = tail().term_at(index);
        if (!term) break;
        end.terms.push_back(*term);
    }
    return end;
}

}  // namespace raftbus
