// SPDX-License-Identifier: MPL-2.0
#include "storage/audit/archive_reader.hpp"

#include "messages/auth/keyring.hpp"
#include "storage/audit/archive_walk.hpp"
#include "storage/audit/clock_steps.hpp"

namespace raftbus {
namespace {

// Finds the last batch that was made up to a moment. A line has the time at which the node applied
// it, which is late if the node lagged. The offset of a batch is that time minus the cluster's
// clock. The true offset is constant within a term and never falls, so a later batch with a smaller
// offset proves a delay.
class MomentCut {
public:
    explicit MomentCut(const ArchiveSpan& span)
        : until_(span.until.value()),
          before_{span.after.term, span.made.value - span.clock.value} {}

    // The first pass. Returns false once it has seen enough.
    bool survey(const ArchiveLine& line) {
        const auto batch = line.batch_time();
        if (!batch && line.complete) return true;
        // The smaller offset of a clock that was set back proves no delay.
        if (const auto step = steps_.see(line); step && step->by_us < 0 && after_) return false;
        if (!passed_at_ && line.time > until_) passed_at_ = line.time;
        if (!batch) return !passed_at_;
        const Sample sample{batch->term, line.time.value - batch->clock.value};
        if (!passed_at_) {
            before_ = sample;
            return true;
        }
        if (line.time.value - passed_at_.value > kLookAheadUs) return false;
        if (!after_) after_ = sample;
        offset_ = std::min(offset_, sample.offset);
        return true;
    }

    // The second pass. Returns whether the line was made up to the moment.
    bool includes(const ArchiveLine& line) {
        const auto batch = line.batch_time();
        if (!batch && line.complete) return !excluding_;
        late_ |= line.time > until_;
        clock_ = batch ? batch->clock : WallTime();
        excluding_ |=
            late_ && !(batch && after_ && clock_.value + offset_ + kRoundingUs <= until_.value);
        return !excluding_;
    }
    // The batch that was excluded last may have been made before the moment all the same.
    bool doubtful() const {
        if (!after_ || !clock_ || offset_ - before_.offset <= kToleranceUs) return false;
        const bool lagged = after_->term == before_.term || after_->offset - offset_ > kToleranceUs;
        return lagged && clock_.value + before_.offset <= until_.value;
    }

private:
    struct Sample {
        Term term;
        std::int64_t offset = 0;
    };
    // Over a longer time, the drift between two machines' clocks would look like a delay.
    static constexpr std::int64_t kLookAheadUs = 60'000'000;
    static constexpr std::int64_t kRoundingUs = 5'000, kToleranceUs = 500'000;

    const WallTime until_;
    ClockSteps steps_;
    Sample before_;                    // the last batch that was applied up to the moment
    std::optional<Sample> after_;      // the first one after it
    std::int64_t offset_ = INT64_MAX;  // the smallest of those after it
    WallTime passed_at_;
    bool late_ = false, excluding_ = false;
    WallTime clock_;  // of the batch that includes() saw last
};

class ArchiveReader {
public:
    ArchiveReader(const std::string& directory, const ArchiveSpan& span, ArchiveSink* sink)
        : directory_(directory), span_(span), sink_(sink), time_(span.made) {}

    Result<ArchiveEnd> up_to_revision() {
        const ArchiveWalk done = walk([&](const ArchiveLine& line) { return tell(line); });
        if (!done.fault.empty()) return Error{done.fault};
        if (span_.up_to && done.reached < *span_.up_to) return Error{ends_with(done.reached)};
        return ArchiveEnd{done.reached, time_};
    }

    Result<ArchiveEnd> up_to_moment() {
        MomentCut cut(span_);
        walk(std::bind_front(&MomentCut::survey, &cut));
        std::optional<LogIndex> last;  // set at the first line that is excluded
        bool doubt = false;
        const ArchiveWalk done = walk([&](const ArchiveLine& line) {
            if (cut.includes(line)) return tell(line);
            if (!last) last = line.revision.previous();
            doubt = cut.doubtful() && !line.batch_time();
            return cut.doubtful() && !doubt;
        });
        if (doubt)
            return Error{
                "its node lagged behind the cluster, or its clock was set forward, so "
                "revisions from " +
                std::to_string(done.reached.next().value) +
                " on may have been written before that moment; --at " +
                std::to_string(done.reached.value) + " leaves them out"};
        if (last) return ArchiveEnd{*last, time_};
        if (!done.fault.empty()) return Error{done.fault};
        if (done.confirmed >= *span_.until) return ArchiveEnd{done.reached, time_};
        if (done.stopped < *span_.until)
            return Error{ends_with(done.reached) + ", before that moment" +
                         (done.confirmed ? "; it is known to be complete only up to " +
                                               auth::date_text(done.confirmed)
                                         : "")};
        return ArchiveEnd{done.reached, time_, true};
    }

    // A clock that was set back shows a time twice. One that was set forward was slow until then.
    std::set<LogIndex> revisions_of(const std::vector<WallTime>& moments) const {
        std::vector<ClockSteps::Step> steps;
        ClockSteps clock;
        walk([&](const ArchiveLine& line) {
            if (const auto step = clock.see(line)) steps.push_back(*step);
            return true;
        });
        std::set<LogIndex> revisions;
        for (const WallTime moment : moments) {
            if (moments.size() > 1) revisions.insert(last_change(moment, {}, LogIndex(kIndexEnd)));
            for (const ClockSteps::Step& step : steps) {
                if (!step.blurs(moment)) continue;
                const WallTime shown(moment.value - std::max<std::int64_t>(step.by_us, 0));
                revisions.insert(last_change(shown, {}, step.revision));
                revisions.insert(last_change(moment, step.revision, LogIndex(kIndexEnd)));
            }
        }
        return revisions;
    }

private:
    // Returns the last change before `end`, and before the first line from `from` on that is later
    // than the moment.
    LogIndex last_change(WallTime moment, LogIndex from, LogIndex end) const {
        LogIndex last = span_.after.index;
        walk([&](const ArchiveLine& line) {
            if (line.revision >= end || (line.revision >= from && line.time > moment)) return false;
            if (!line.batch_time()) last = line.revision;
            return true;
        });
        return last;
    }

    ArchiveWalk walk(const VisitLine& visit) const {
        return walk_archive(directory_, span_.incarnation, span_.after.index,
                            span_.up_to.value_or(LogIndex(kIndexEnd)), visit);
    }

    bool tell(const ArchiveLine& line) {
        if (line.time) time_ = line.time;
        if (const auto batch = line.batch_time()) sink_->on_time(time_, batch->clock);
        if (!line.complete) sink_->on_time(time_, std::nullopt);
        line.tell(*sink_);
        return true;
    }

    std::string ends_with(LogIndex revision) const {
        return "it ends with revision " + std::to_string(revision.value) + " of " +
               auth::date_text(time_);
    }

    const std::string& directory_;
    const ArchiveSpan& span_;
    ArchiveSink* const sink_;  // It is null if only revisions_of() is called.
    WallTime time_;            // of the last line that was reported
};

}  // namespace

std::set<LogIndex> revisions_of_moments(const std::string& directory, const ArchiveSpan& span,
                                        const std::vector<WallTime>& moments) {
    return ArchiveReader(directory, span, nullptr).revisions_of(moments);
}

Result<ArchiveEnd> read_archive(const std::string& directory, const ArchiveSpan& span,
                                ArchiveSink& sink) {
    ArchiveReader reader(directory, span, &sink);
    return span.until ? reader.up_to_moment() : reader.up_to_revision();
}

}  // namespace raftbus
