// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/trail_writer.hpp"

namespace raftbus {
namespace {

constexpr Duration kGatherFor = std::chrono::milliseconds(200);
constexpr std::size_t kGatherBytes = 1 << 20;

}  // namespace

void TrailWriter::keep_in(TrailFiles& files) {
    files_ = &files;
    last_ = files.through();
}

void TrailWriter::add(const BatchHeader& batch, std::string_view lines, std::string_view head) {
    CHECK(wants(batch), "no revision is recorded twice");
    if (batch.first != last_.next()) write();
    if (!first_) {
        first_ = batch.first;
        lines_ = head;
    }
    last_ = batch.last();
    lines_ += lines;
    if (lines_.size() >= kGatherBytes) return write();
    if (!gather_.running()) gather_.start(kGatherFor);
}

void TrailWriter::on_timer(TimerId id) {
    if (gather_.fired(id) && writing_.empty()) write();
}

void TrailWriter::write() {
    if (!first_) return;
    const LogIndex first = std::exchange(first_, {});
    const auto writing =
        std::make_shared<Writing>(Writing{std::exchange(lines_, {}), first, last_});

    writing_bytes_ += writing->lines.size();
    writing_.push_back(writing);
    context_.run_in_background(
        job_, [writing, files = files_, first, last = last_, now = context_.wall_time()] {
            writing->done = files->append(first, last, writing->lines, now);
        });
}

Status TrailWriter::finish(TrailFiles& files, WallTime now) {
    for (const auto& writing : std::exchange(writing_, {})) {
        if (writing->first <= files.through()) continue;  // its job has run
        if (Status done = files.append(writing->first, writing->last, writing->lines, now); !done)
            return done;
    }
    if (!first_) return Done{};
    return files.append(std::exchange(first_, {}), last_, lines_, now);
}

bool TrailWriter::on_job_done(JobId id) {
    if (id != job_) return false;
    report(writing_.front()->done);
    writing_bytes_ -= writing_.front()->lines.size();
    writing_.pop_front();
    if (first_ && !gather_.running()) gather_.start(kGatherFor);
    return true;
}

void TrailWriter::report(const Status& status) {
    if (std::exchange(failing_, !status) == !status) return;
    if (status) return context_.log(LogLevel::info, "the " + files_->name() + " is written again");
    context_.log(LogLevel::error,
                 status.error().message + "; the node continues, and its " + files_->name() +
                     " will show a gap: check that disk, and read the gap at another node");
}

}  // namespace raftbus
