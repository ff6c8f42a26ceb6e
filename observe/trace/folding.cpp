// SPDX-License-Identifier: MPL-2.0
#include "observe/trace/folding.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "messages/text.hpp"
#include "observe/trace/brief.hpp"

namespace raftbus::observe {
namespace {

constexpr Duration kFirstCountAfter = std::chrono::seconds(2);
constexpr int kCountIntervalGrowth = 30;
// A run has paused after this many of its longest gaps.
constexpr int kGapsOfAPause = 5;
// This time is longer than any usual election timeout.
constexpr Duration kRunEndsAfter = std::chrono::seconds(30);

Duration wall_span(WallTime from, WallTime to) {
    return Duration(to.value - from.value);
}

std::string timeless_line(const TraceEvent& event) {
    if (const MarkFacts& facts = event.facts; !facts.error.empty())
        return fmt::format("{} {} {}", to_text(event.node), facts.error,
                           fmt::join(fact_words(event), " "));
    return fmt::format("{} {} {} {} {}", to_text(sender_of(event)), to_text(receiver_of(event)),
                       to_text(event.request), event.type, fmt::join(brief_words(event), " "));
}

}  // namespace

bool Folding::repeats(const TraceEvent& event) const {
    const auto found = runs_.find(timeless_line(event));
    if (found == runs_.end()) return false;
    const TraceEvent& last = found->second.last;
    const bool has_new_cause = event.cause != last.cause && news_.contains(event.cause);
    return wall_span(last.wall, event.wall) < kRunEndsAfter && !has_new_cause;
}

bool Folding::absorbs(const TraceEvent& event, std::size_t line) {
    if (event.type == PeerUp::kName || event.type == PeerLost::kName) return false;
    const std::string key = timeless_line(event);
    if (const auto found = runs_.find(key); found != runs_.end()) {
        Run& run = found->second;
        if (repeats(event)) {
            run.longest_gap = std::max(run.longest_gap, wall_span(run.last.wall, event.wall));
            run.last = event;
            ++run.count;
            return true;
        }
        report(run);
    }
    if (std::max(runs_.size(), news_.size()) == kRunsMax) end_runs();
    runs_[key] = {
        .last = event, .line = line, .began = event.wall, .report_after = kFirstCountAfter};
    if (event.message) news_.insert(event.message);
    CHECK(runs_.size() <= kRunsMax);
    return false;
}

void Folding::report(Run& run) {
    if (std::exchange(run.reported, run.count) == run.count) return;
    const std::chrono::duration<double> lasted = wall_span(run.began, run.last.wall);
    due_.push_back(
        {run.last, run.line, fmt::format(" | {} times in {:.1f} s", run.count, lasted.count())});
}

void Folding::end_runs() {
    for (auto& [key, run] : std::exchange(runs_, {})) report(run);
    news_.clear();
}

std::vector<Folding::Count> Folding::take_due(WallTime now) {
    for (auto& [key, run] : runs_) {
        const bool lasts = wall_span(run.began, run.last.wall) >= run.report_after;
        if (lasts) run.report_after *= kCountIntervalGrowth;
        const Duration pause = std::max(kFirstCountAfter, kGapsOfAPause * run.longest_gap);
        if (lasts || wall_span(run.last.wall, now) >= pause) report(run);
    }
    return std::exchange(due_, {});
}

std::vector<Folding::Count> Folding::take_all() {
    end_runs();
    return std::exchange(due_, {});
}

}  // namespace raftbus::observe
