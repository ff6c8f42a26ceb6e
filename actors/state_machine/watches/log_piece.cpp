// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/watches/log_piece.hpp"

#include <algorithm>
#include <ranges>

#include "base/check.hpp"
#include "storage/kv/metadata/change_history.hpp"

namespace raftbus {
namespace {

// Collects the wanted changes. The records of a page are consecutive, so a page ends at each change
// that is left out.
class LogPageWriter final : public ChangeSink {
public:
    explicit LogPageWriter(std::span<const WantedChanges> wanted) : wanted_(wanted) {}

    void begin_group(const ChangePosition& first) { next_ = first; }
    std::uint64_t bytes() const { return bytes_; }
    std::vector<SharedPage> pages() const {
        return std::ranges::to<std::vector<SharedPage>>(pages_);
    }

    void on_change(const Change& change) override {
        const ChangePosition at = next_;
        ++next_.offset;
        bytes_ += kBytesPerChange;
        const auto wants = [&](const WantedChanges& one) {
            return at >= one.from && one.keys.contains(change.key);
        };
        if (std::ranges::none_of(wanted_, wants)) return;

        page_end_.enter(change.revision);
        if (pages_.empty() || page_end_ != at)
            pages_.push_back(std::make_shared<HistoryPage>(HistoryPage{at, {}}));
        ChangeRecord record{.key = change.key, .revision = change.revision, .event = change.event};
        if (!change.value_lost) record.value = change.value;
        record.traceparent = change.traceparent;
        bytes_ += kBytesPerRecord + pages_.back()->append(record, {});
        page_end_ = next_;
    }

private:
    // These amounts stand for the work of looking at a change, and of reporting it.
    static constexpr std::uint64_t kBytesPerChange = 32, kBytesPerRecord = 128;

    const std::span<const WantedChanges> wanted_;
    std::vector<std::shared_ptr<HistoryPage>> pages_;
    ChangePosition next_;      // The position of the next change.
    ChangePosition page_end_;  // The position after the last record.
    std::uint64_t bytes_ = 0;
};

// Returns the first revision from `asked` on whose changes may be known.
LogIndex first_known_revision(const LogRead& read, const OutcomeNotes& notes, LogIndex asked,
                              LogIndex applied) {
    const LogIndex known_from = std::max(read.first, notes.first());
    LogIndex first = std::max(asked, known_from);
    for (const Batch& batch : read.batches) {
        if (batch.header.last() > applied) break;
        if (batch.header.first >= known_from) return std::max(first, batch.header.first);
        first = std::max(first, batch.header.end());
    }
    return first > asked ? first : applied.next();
}

}  // namespace

HistoryPiece piece_from_log(const LogRead& read, const OutcomeNotes& notes,
                            const LogPieceRequest& request) {
    CHECK(request.bytes_max > 0, "a piece makes progress");
    const LogIndex asked = request.from.revision;
    const LogIndex first = first_known_revision(read, notes, asked, request.applied);
    if (first > asked) return {.begin = {first}, .end = {first}, .has_previous = false};

    LogPageWriter writer(request.wanted);
    const ContinueAt within_bounds = [&](const ChangePosition& group) {
        writer.begin_group(group);
        return writer.bytes() < request.bytes_max && group.revision < request.until;
    };
    ChangePosition end = request.from;
    for (const Batch& batch : read.batches) {
        if (batch.header.last() < asked) continue;
        if (batch.header.last() > request.applied) break;
        end = std::max(end, tell_changes(batch, notes, writer, request.from, within_bounds));
        if (end.revision <= batch.header.last()) break;
    }
    return {.begin = request.from, .end = end, .pages = writer.pages(), .has_previous = false};
}

}  // namespace raftbus
