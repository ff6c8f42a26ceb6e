// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/requests/backlog_forecast.hpp"

#include <algorithm>
#include <utility>

#include "messages/check.hpp"

namespace raftbus {

void BacklogForecast::contended(Moment now) {
    contended_ = true;
    if (!began_) began_ = now;
}

void BacklogForecast::applied(std::uint64_t writes, Duration latency, Moment now) {
    CHECK(writes > 0);
    if (!began_) return;
    writes_ += writes;
    if (now - *began_ < kPeriodMin) return;
    if (!contended_) {
        *this = {};
        return;
    }
    if (periods_.size() == kPeriods) periods_.erase(periods_.begin());
    periods_.push_back({std::exchange(writes_, 0), now - *began_, latency});
    began_ = now;
    contended_ = false;
}

bool BacklogForecast::steady() const {
    if (periods_.size() < 2) return false;
    const auto rate = [](const Period& period) {
        return static_cast<double>(period.writes) / static_cast<double>(period.length.count());
    };
    return std::any_of(periods_.begin(), periods_.end() - 1, [&](const Period& earlier) {
        return rate(periods_.back()) <= 1.5 * rate(earlier);
    });
}

bool BacklogForecast::refuses(std::uint64_t ahead, Duration left, Moment now) {
    if (periods_.size() < kPeriods || !steady()) return false;
    if (now >= shedding_until_) shed_timeout_ = {};
    const Duration wait = time_for(ahead);
    // The write first waits for room in the window, and then passes through the window.
    const bool misses = wait + 2 * latency() > left;
    const bool brief = wait + std::min(latency(), kStandingWait / 2) <= kStandingWait;
    if (!misses && (brief || left > shed_timeout_)) return false;
    if (left > kStandingWait) {
        // Calls with the same timeout arrive with slightly different remainders.
        if (misses) shed_timeout_ = std::max(shed_timeout_, left + left / 4);
        shedding_until_ = now + kStandingWait;
    }
    return true;
}

bool BacklogForecast::too_late(std::uint64_t writes, Duration left) const {
    return steady() && std::min(latency(), time_for(writes)) * 3 / 2 > left;
}

Duration BacklogForecast::time_for(std::uint64_t writes) const {
    CHECK(!periods_.empty());
    Duration least = Duration::max();
    for (const Period& period : periods_)
        least = std::min(least, period.length * static_cast<Duration::rep>(writes) /
                                    static_cast<Duration::rep>(period.writes));
    return least;
}

Duration BacklogForecast::latency() const {
    CHECK(!periods_.empty());
    return std::ranges::min(periods_, {}, &Period::latency).latency;
}

}  // namespace raftbus
