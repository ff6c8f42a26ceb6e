// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/history/history_healer.hpp"

#include <algorithm>
#include <utility>

#include "messages/check.hpp"

namespace raftbus {
namespace {

bool shows_healthy_peer(const ReplicatorReport& report) {
    if (!report.followers.empty())
        return std::ranges::any_of(report.followers, &FollowerReport::healthy);
    return report.member && report.leader_age && *report.leader_age <= HistoryHealer::kAskEvery;
}

}  // namespace

void HistoryHealer::begin() {
    if (reports_left_ > 0) return;
    reports_left_ = kReportsMax;
    healthy_reports_ = 0;
    timer_.start(kAskEvery);
}

void HistoryHealer::stop() {
    reports_left_ = 0;
    timer_.stop();
}

void HistoryHealer::on_timer(TimerId id) {
    if (!timer_.fired(id)) return;
    CHECK(reports_left_ > 0, "a stopped healer has no timer");
    context_.tell(ActorName::replicator, AskReport{});
}

bool HistoryHealer::should_heal(const ReplicatorReport& report) {
    if (reports_left_ == 0) return false;
    const bool leads = !report.followers.empty();
    if (std::exchange(led_, leads) != leads) healthy_reports_ = 0;
    healthy_reports_ = shows_healthy_peer(report) ? healthy_reports_ + 1 : 0;
    const bool alone = report.members.size() <= 1;
    const bool heals = !alone && healthy_reports_ >= (leads ? kLeaderReports : kFollowerReports);
    --reports_left_;
    if (heals || alone || reports_left_ == 0)
        stop();
    else
        timer_.start(kAskEvery);
    return heals;
}

}  // namespace raftbus
