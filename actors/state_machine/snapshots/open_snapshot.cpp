// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/snapshots/open_snapshot.hpp"

#include "base/check.hpp"
#include "base/crc32c.hpp"
#include "storage/disk/disk.hpp"
#include "storage/kv/history/history.hpp"

namespace raftbus {

OpenSnapshot::OpenSnapshot(Context& context, TimerTable& timers, StateJobs& jobs,
                           KvSnapshots& state, Means means)
    : context_(context),
      jobs_(jobs),
      state_(state),
      means_(means),
      idle_(timers, means_.idle_timer, [this] {
          if (!reading()) close();
      }) {}

void OpenSnapshot::make(const SnapshotOptions& options, std::function<void(Made)> done) {
    CHECK(!making(), "one snapshot at a time");
    of_current_state_ = true;
    close();
    making_ = std::make_shared<Job>();
    auto work = [job = making_, set_aside = state_.begin_snapshot(options)] {
        job->run([&] { job->complete = set_aside(); });
    };
    auto end = [this, done = std::move(done)] {
        complete(done);
        return JobOutcome();
    };
    jobs_.run({
        .id = state_job::kCheckpoint,
        .token = StateToken::none(),
        .work = std::move(work),
        .done = std::move(end),
    });
}

void OpenSnapshot::complete(std::function<void(Made)> done) {
    auto work = [job = making_] {
        if (const SnapshotJob rest = std::exchange(job->complete, nullptr))
            job->run([&] { job->made = rest(); });
    };
    auto end = [this, job = making_, done = std::move(done)] {
        done(finish_making());
        return job->outcome();
    };
    jobs_.run({
        .id = means_.job,
        .token = StateToken::none(),
        .work = std::move(work),
        .done = std::move(end),
    });
}

OpenSnapshot::Made OpenSnapshot::finish_making() {
    const auto job = finish(making_);
    if (!job) return Made::damaged;
    if (!job->made) return Made::no_room;
    snapshot_ = std::move(job->made);
    // Clients send the id back, so it is a number that every language can hold.
    name_ = {snapshot_->last(), context_.random(kIndexEnd - 1) + 1, snapshot_->size()};
    return Made::done;
}

void OpenSnapshot::read(std::uint64_t offset, std::uint64_t bytes_max,
                        std::function<void(std::optional<Piece>)> done) {
    CHECK(is_open());
    CHECK(!reading(), "one piece at a time");
    reading_ = std::make_shared<Job>();
    auto work = [=, job = reading_, snapshot = snapshot_] {
        Piece& piece = job->piece;
        job->run([&] { piece.bytes = SharedBytes::own(snapshot->read(offset, bytes_max)); });
        piece.crc = crc32c(piece.bytes.view());
    };
    auto end = [this, job = reading_, done = std::move(done)] {
        done(finish_reading());
        return job->outcome();
    };
    jobs_.run({
        .id = means_.job,
        .token = StateToken::none(),
        .work = std::move(work),
        .done = std::move(end),
    });
}

std::optional<OpenSnapshot::Piece> OpenSnapshot::finish_reading() {
    if (const auto job = finish(reading_)) return std::move(job->piece);
    close();
    return std::nullopt;
}

// Null if the job has failed.
std::shared_ptr<OpenSnapshot::Job> OpenSnapshot::finish(std::shared_ptr<Job>& under_way) {
    CHECK(under_way != nullptr, "a job that is done was begun");
    auto job = std::exchange(under_way, nullptr);
    idle_.start(kClosedAfter);
    history_was_damaged_ = !job->dropped && job->history_damage;
    if (history_was_damaged_ && of_current_state_)
        state_.history().give_up_damaged(*job->history_damage, state_.applied().index);
    if (job->dropped || history_was_damaged_) return nullptr;
    return job->damage.empty() ? job : nullptr;
}

void OpenSnapshot::close() {
    if (!snapshot_) return;
    auto work = [old = std::exchange(snapshot_, nullptr)]() mutable { old.reset(); };
    jobs_.run({.id = means_.job, .token = StateToken::none(), .work = std::move(work)});
}

void OpenSnapshot::drop() {
    close();
    if (making_) making_->dropped = true;
    if (reading_) reading_->dropped = true;
}

}  // namespace raftbus
