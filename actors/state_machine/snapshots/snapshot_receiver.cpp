// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/snapshots/snapshot_receiver.hpp"

#include "base/check.hpp"
#include "base/crc32c.hpp"

namespace raftbus {

struct SnapshotReceiver::Files {
    const Receive receive;
    std::unique_ptr<IncomingSnapshot> incoming = {};  // null: none is being received
    Progress progress = {};

    // False if the disk has no room.
    bool store(const WriteSnapshot& piece) {
        auto& [name, received] = progress;
        if (name != piece.snapshot && piece.offset == 0 && !begin(piece.snapshot)) return false;
        if (!incoming || name != piece.snapshot || piece.offset != received) return true;
        CHECK(received <= name.size, "longer pieces were not taken");
        if (piece.bytes.size() > name.size - received) return true;
        if (!incoming->append(piece.bytes.view())) return false;
        received += piece.bytes.size();
        return true;
    }
    // A snapshot that cannot fit is not begun: it would fill the disk under the log.
    bool begin(const SnapshotName& snapshot) {
        drop();  // its files have to go before the next one's are made
        progress.name = snapshot;
        incoming = receive();
        return incoming->expect(snapshot.size);
    }
    void drop() {
        incoming.reset();
        progress = {};
    }
};

struct SnapshotReceiver::Job {
    Address from;
    WriteSnapshot piece;
    bool damaged = false, declined = false;
    Progress progress = {};
};

SnapshotReceiver::SnapshotReceiver(Context& context, StateJobs& jobs, Receive receive,
                                   std::function<void()> on_no_space)
    : context_(context),
      jobs_(jobs),
      on_no_space_(std::move(on_no_space)),
      files_(std::make_shared<Files>(Files{std::move(receive)})) {}

void SnapshotReceiver::take(const WriteSnapshot& piece, const Envelope& envelope) {
    if (waiting_ >= kWaitingMax) return;
    ++waiting_;
    const auto job = std::make_shared<Job>(Job{envelope.from, piece});
    auto work = [job, files = files_] {
        job->damaged = crc32c(job->piece.bytes.view()) != job->piece.crc;
        job->declined = !job->damaged && !files->store(job->piece);
        if (job->declined) files->drop();
        job->progress = files->progress;
    };
    jobs_.run({
        .id = state_job::kWriteSnapshot,
        .token = jobs_.token(),
        .work = std::move(work),
        .done = [this, job] { return end_write(*job); },
    });
}

JobOutcome SnapshotReceiver::end_write(const Job& job) {
    --waiting_;
    progress_ = job.progress;
    if (job.damaged) context_.log(LogLevel::error, "dropped a damaged piece of a snapshot");
    if (job.declined)
        complain(
            "no disk space for the snapshot that is being received: this node drops its history, "
            "and if that is not enough, stays behind until keys are deleted, or space is freed "
            "here");
    const SnapshotName& snapshot = job.piece.snapshot;
    context_.send(job.from,
                  SnapshotWritten{snapshot, progress_.name == snapshot ? progress_.received : 0,
                                  job.declined});
    if (job.declined) on_no_space_();
    return {};
}

std::unique_ptr<IncomingSnapshot> SnapshotReceiver::hand_over(const SnapshotName& snapshot) {
    CHECK(waiting_ == 0, "no job uses the files");
    if (progress_.name != snapshot || progress_.received != snapshot.size) return nullptr;
    progress_ = files_->progress = {};
    return std::move(files_->incoming);
}

}  // namespace raftbus
