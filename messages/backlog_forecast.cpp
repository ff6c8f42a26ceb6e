// SPDX-License-Identifier: MPL-2.0
#include "messages/backlog_forecast.hpp"

#include <algorithm>
#include <utility>

#include "messages/check.hpp"

namespace raftbus {
namespace {

// Of two periods, the shorter time counts.
template <class Periods, class TimeOf>
Duration median_of(const Periods& periods, const TimeOf& time_of) {
    static_assert(BacklogForecast::kPeriods == 3);
    CHECK(periods.size() >= 2);
    const Duration first = time_of(periods[0]), second = time_of(periods[1]);
    const Duration third = periods.size() > 2 ? time_of(periods[2]) : Duration::zero();
    return std::clamp(third, std::min(first, second), std::max(first, second));
}

}  // namespace

void BacklogForecast::contended(Moment now) {
    contended_ = true;
    if (!began_) began_ = now;
}

void BacklogForecast::served(std::uint64_t requests, Duration latency, Moment now) {
    CHECK(requests > 0);
    if (!began_) return;
    requests_ += requests;
    if (now - *began_ < kPeriodMin) return;
    if (!contended_) return interrupted(now);
    if (periods_.size() == kPeriods) periods_.erase(periods_.begin());
    periods_.push_back({std::exchange(requests_, 0), now - *began_, latency});
    began_ = now;
    contended_ = false;
}

void BacklogForecast::interrupted(Moment now) {
    if (now >= shedding_until_) {
        *this = {};
    } else {
        began_ = now;
        requests_ = 0;
    }
}

bool BacklogForecast::steady() const {
    if (periods_.size() < 2) return false;
    if (began_ < shedding_until_) return true;  // One fast period does not end an overload.
    const auto rate = [](const Period& period) {
        return static_cast<double>(period.requests) / static_cast<double>(period.length.count());
    };
    return std::any_of(periods_.begin(), periods_.end() - 1, [&](const Period& earlier) {
        return rate(periods_.back()) <= 1.5 * rate(earlier);
    });
}

bool BacklogForecast::refuses(std::uint64_t ahead, Duration left, Moment now) {
    if (periods_.size() < kPeriods || !steady()) return false;
    if (now >= shedding_until_) shed_timeout_ = {};
    const Duration wait = time_for(ahead);
    // The request first waits for room in the window, and then passes through the window.
    const bool misses = wait + 2 * latency() > left;
    const bool brief = wait + std::min(latency(), kStandingWait / 2) <= kStandingWait;
    if (!misses && (brief || left > shed_timeout_)) return false;
    // Calls with the same timeout arrive with slightly different remainders.
    if (misses) shed_timeout_ = std::max(shed_timeout_, left + left / 4);
    shedding_until_ = now + kSheddingLasts;
    return true;
}

bool BacklogForecast::too_late(std::uint64_t requests, Duration left) const {
    return steady() && std::min(latency(), time_for(requests)) * 3 / 2 > left;
}

// A stall spoils the mean, and batches that alternate between large and small spoil the median.
Duration BacklogForecast::time_for(std::uint64_t requests) const {
    const auto time_at_rate_of = [requests](const Period& period) {
        return period.length * static_cast<Duration::rep>(requests) /
               static_cast<Duration::rep>(period.requests);
    };
    const Duration median = median_of(periods_, time_at_rate_of);
    Period all;
    for (const Period& period : periods_) {
        all.requests += period.requests;
        all.length += period.length;
    }
    return std::min(median, time_at_rate_of(all));
}

Duration BacklogForecast::latency() const {
    return median_of(periods_, [](const Period& period) { return period.latency; });
}

}  // namespace raftbus
