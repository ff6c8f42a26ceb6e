// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/trail_writer.hpp"

namespace raftbus {
namespace {

constexpr Duration kGatherFor = std::chrono::milliseconds(200);
constexpr std::size_t kGatherBytes = 1 << 20;

}  // namespace

void TrailWriter::keep_in(TrailFiles& files) {
    files_ = &files;
    last_ = written_ = files.through();
}

void TrailWriter::add_part(const BatchHeader& batch, std::string_view lines,
                           std::string_view head) {
    CHECK(wants(batch), "no revision is recorded twice");
    if (held_) return defer({batch, std::string(lines), std::string(head), /*part=*/true});
    write();
    submit_part(batch, std::string(part_bytes_ == 0 ? head : "").append(lines));
}

void TrailWriter::submit_part(const BatchHeader& batch, std::string lines) {
    const std::uint64_t offset = std::exchange(part_bytes_, part_bytes_ + lines.size());
    submit({batch.first, batch.last(), std::move(lines), offset, true}, context_.wall_time());
}

void TrailWriter::defer(Waiting waiting) {
    held_->bytes += sizeof waiting + waiting.lines.size();
    held_->waiting.push_back(std::move(waiting));
}

void TrailWriter::add_late(std::string_view lines) {
    CHECK(held_ && part_bytes_ > 0, "the lines continue a batch");
    submit_part(held_->batch, std::string(lines));
}

void TrailWriter::release() {
    const Held held = std::exchange(held_, std::nullopt).value();
    for (const auto& [batch, lines, head, part] : held.waiting) {
        if (part)
            add_part(batch, lines, head);
        else
            add(batch, lines, head);
    }
}

void TrailWriter::add(const BatchHeader& batch, std::string_view lines, std::string_view head) {
    CHECK(wants(batch), "no revision is recorded twice");
    if (held_) return defer({batch, std::string(lines), std::string(head)});
    gaps_ += last_ && batch.first != last_.next();
    if (part_bytes_ > 0) {
        last_ = batch.last();
        return submit({batch.first, last_, std::string(lines), std::exchange(part_bytes_, 0)},
                      context_.wall_time());
    }
    if (batch.first != last_.next()) write();
    if (!first_) {
        first_ = batch.first;
        lines_ = head;
    }
    last_ = batch.last();
    if (batch.kind == BatchKind::tick) skipped_ += batch.count - 1;
    lines_ += lines;
    if (lines_.size() >= kGatherBytes) return write();
    if (!gather_.running()) gather_.start(kGatherFor);
}

void TrailWriter::write_if_idle() {
    if (writing_.empty()) write();
}

void TrailWriter::write() {
    if (first_)
        submit({std::exchange(first_, {}), last_, std::exchange(lines_, {})}, context_.wall_time());
}

bool TrailWriter::mark_complete(WallTime until) {
    if (part_bytes_ > 0) return false;
    write();
    submit({last_.next(), last_, std::string(kConfirmedLine)}, until);
    return true;
}

void TrailWriter::submit(TrailPiece piece, WallTime time) {
    const auto writing = std::make_shared<Writing>(Writing{std::move(piece), {}, skipped_});
    writing_bytes_ += writing->piece.lines.size();
    writing_.push_back(writing);
    auto work = [writing, files = files_, time] {
        writing->done = files->append(writing->piece, time);
    };
    jobs_.run({
        .id = job_,
        .token = StateToken::none(),
        .work = std::move(work),
        .done = [this] { return end_write(); },
    });
}

Status TrailWriter::finish(TrailFiles& files, WallTime now) {
    for (const auto& writing : std::exchange(writing_, {})) {
        if (writing->is_mark() || writing->piece.first <= files.through() ||
            (writing->done && *writing->done))
            continue;
        if (Status done = files.append(writing->piece, now); !done) return done;
    }
    if (!first_) return Done{};
    return files.append({std::exchange(first_, {}), last_, std::move(lines_)}, now);
}

JobOutcome TrailWriter::end_write() {
    const Writing& writing = *writing_.front();
    if (!writing.is_mark()) {  // A mark that fails loses no change.
        if (!writing.piece.more || !*writing.done) report(*writing.done);
        if (!writing.piece.more && *writing.done) {
            written_ = writing.piece.last;
            skipped_written_ = writing.skipped;
        }
    }
    writing_bytes_ -= writing.piece.lines.size();
    writing_.pop_front();
    if (first_ && !gather_.running()) gather_.start(kGatherFor);
    return {.unblocks = Unblocks::applying};
}

void TrailWriter::report(const Status& status) {
    if (std::exchange(failing_, !status) == !status) return;
    if (status) return context_.log(LogLevel::info, "the " + files_->name() + " is written again");
    ++gaps_;
    context_.log(LogLevel::error,
                 status.error().message + "; the node continues, and its " + files_->name() +
                     " will show a gap: check that disk, and read the gap at another node");
}

}  // namespace raftbus
