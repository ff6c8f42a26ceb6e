// SPDX-License-Identifier: MPL-2.0
// backlog_forecast: predicts whether a request that has to wait would miss its deadline.
//
// The forecast rests on consecutive periods in which requests waited and others were served. It
// assumes the median of these periods. A stall is only one period, however long it lasts, so it
// never causes a refusal. Neither does a backlog that is served faster and faster.
//
// Invariant: at most kPeriods are kept, and each has at least one request.
// Owns: the measurements. Must not know: what requests wait for.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "messages/fields.hpp"
#include "messages/types.hpp"

namespace raftbus {

class BacklogForecast {
public:
    // A period ends with the first outcome after this time.
    static constexpr Duration kPeriodMin = std::chrono::milliseconds(150);
    static constexpr std::size_t kPeriods = 3;
    // While refusals continue, a longer queue would add latency and no throughput.
    static constexpr Duration kStandingWait = std::chrono::seconds(1);
    // An overload is over when nothing has been refused for this time.
    static constexpr Duration kSheddingLasts = std::chrono::seconds(2);

    // Notes that a request has found no room.
    void contended(Moment now);
    // Notes requests that were served, `latency` after they left the queue.
    void served(std::uint64_t requests, Duration latency, Moment now);
    // Notes a pause in the backlog. That discards the measurements, unless an overload continues.
    void interrupted(Moment now);

    // Returns true if requests have been waiting while others were served at a steady rate.
    bool steady() const;
    // Decides whether to refuse a new request that has the time `left`, behind `ahead` waiting
    // ones.
    bool refuses(std::uint64_t ahead, Duration left, Moment now);
    // Returns true if a request that leaves the queue now needs more than `left`. At most
    // `requests`, including this one, are served before its reply.
    bool too_late(std::uint64_t requests, Duration left) const;

private:
    struct Period {
        std::uint64_t requests = 0;
        Duration length{};
        Duration latency{};  // The latency of its last request.
        RAFTBUS_STATE(requests, length, latency);
    };

    Duration time_for(std::uint64_t requests) const;
    Duration latency() const;

    std::vector<Period> periods_;  // The oldest is first.
    std::optional<Moment> began_;  // The start of the current period; empty without a backlog.
    std::uint64_t requests_ = 0;   // The requests that were served in the current period.
    bool contended_ = false;       // A request has waited in the current period.
    // Until `shedding_until_`, kStandingWait applies to requests with at most this much time.
    Duration shed_timeout_{};
    Moment shedding_until_;
    RAFTBUS_STATE(periods_, began_, requests_, contended_, shed_timeout_, shedding_until_);
};

}  // namespace raftbus
