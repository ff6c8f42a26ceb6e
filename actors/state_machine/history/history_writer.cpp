// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/history/history_writer.hpp"

#include <utility>

#include "storage/kv/history/history.hpp"

namespace raftbus {
namespace {

constexpr Duration kCutWarningEvery = std::chrono::hours(1);

std::string cause_and_remedy(HistoryCut cut) {
    switch (cut) {
        case HistoryCut::none:
        case HistoryCut::only_limit:
            break;
        case HistoryCut::bytes:
            return "it has reached its size limit: raise history-bytes";
        case HistoryCut::disk:
            return "the disk is short of free space: free some space, or enlarge the disk";
        case HistoryCut::damage:
            return "a part of it was damaged: check the disk";
        case HistoryCut::segments:
            return "it has reached " + std::to_string(KvHistory::kSegmentsMax) +
                   " files: raise --flush-bytes, or configure a shorter history";
    }
    return {};
}

}  // namespace

void HistoryWriter::write_if_due() {
    warn_if_cut();
    std::shared_ptr<HistoryWrite> write = job_ ? nullptr : state_.history().begin_write();
    if (!write) return;
    job_ = std::make_shared<Job>(Job{std::move(write)});
    auto work = [job = job_, store = state_.segments()] {
        job->damage = damage_in([&] { job->write->run(*store); });
    };
    jobs_.run({
        .id = state_job::kWriteHistory,
        .token = jobs_.token(),
        .work = std::move(work),
        .done = [this] { return end_write(); },
    });
}

JobOutcome HistoryWriter::end_write() {
    const std::shared_ptr<Job> job = std::exchange(job_, nullptr);
    state_.history().end_write(*job->write);
    collector_.look_again();
    return {.damage = job->damage, .unblocks = Unblocks::applying};
}

void HistoryWriter::report_loss() {
    KvHistory& history = state_.history();
    loss_ = history.take_damage();
    if (!loss_) return;
    context_.log(LogLevel::error,
                 "this node has given up its history before revision " +
                     std::to_string(history.first(state_.applied().index).value) +
                     ", because a part of it is damaged (" + loss_->what() +
                     "). The node continues to serve the current keys, and reports earlier "
                     "revisions as compacted; check its disk");
}

void HistoryWriter::warn_if_cut() {
    const HistoryCut cut = state_.history().cut();
    if (!shorter_than_configured(cut)) return;
    if (cut == warned_of_ && context_.now() - warned_at_ < kCutWarningEvery) return;
    warned_of_ = cut;
    warned_at_ = context_.now();
    context_.log(LogLevel::warning,
                 "the history is shorter than configured, because " + cause_and_remedy(cut));
}

}  // namespace raftbus
