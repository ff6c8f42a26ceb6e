// SPDX-License-Identifier: MPL-2.0
#include "bus/recent_marks.hpp"

#include <algorithm>
#include <ranges>

#include "base/check.hpp"

namespace raftbus {
namespace {

std::size_t cost_of_mark(const RecentMarks::Mark& mark) {
    const MarkFacts& facts = mark.facts;
    return sizeof mark + mark.text.size() + facts.keys.size() + facts.sender.user.size() +
           facts.sender.program.size() + facts.explanation.size() + facts.subject.size();
}

}  // namespace

void RecentMarks::add(Mark mark) {
    if (!wants(mark.when)) return;
    if (mark.when >= second_end_) {
        constexpr std::chrono::seconds kSecond(1);
        const auto seconds = static_cast<std::size_t>(1 + (mark.when - second_end_) / kSecond);
        spent_ -= std::min(spent_, seconds * kBytesPerSecond);
        second_end_ = mark.when + kSecond;
    }
    spent_ += cost_of_mark(mark);

    const std::scoped_lock lock(mutex_);
    if (spent_ >= kBurstBytes) complete_since_ = second_end_;
    bytes_ += cost_of_mark(mark);
    marks_.push_back(std::move(mark));
    while (bytes_ > kBytesMax) {
        CHECK(!marks_.empty());
        complete_since_ = std::max(complete_since_, marks_.front().when);
        bytes_ -= cost_of_mark(marks_.front());
        marks_.pop_front();
    }
}

RecentMarks::Contents RecentMarks::contents() const {
    const std::scoped_lock lock(mutex_);
    return {std::ranges::to<std::vector>(marks_), complete_since_};
}

}  // namespace raftbus
