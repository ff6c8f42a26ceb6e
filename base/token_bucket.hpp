// SPDX-License-Identifier: MPL-2.0
// token_bucket: a rate limit that allows bursts. A value; it knows no clock.
#pragma once

#include <algorithm>

#include "base/fields.hpp"
#include "base/types.hpp"

namespace raftbus {

class TokenBucket {
public:
    // True if less than `burst` was spent in advance.
    bool left(Moment now, Duration burst = std::chrono::seconds(1)) const {
        return spent_until_ < now.time_since_epoch() + burst;
    }
    // May overdraw, so that one large amount is never refused for ever. Rate 0: no limit.
    void spend(std::uint64_t amount, std::uint64_t per_second, Moment now) {
        if (per_second == 0) return;
        spent_until_ = std::max<Seconds>(spent_until_, now.time_since_epoch()) +
                       Seconds(static_cast<double>(amount) / static_cast<double>(per_second));
    }

private:
    using Seconds = std::chrono::duration<double>;
    Seconds spent_until_ = Seconds::min();
    RAFTBUS_STATE(spent_until_);
};

// True if a name that holds `own` may take more of something of which `all` out of `max` is taken.
// It may hold as much as is still free: so n greedy names get 1/(n+1) each, and one share is always
// left for the next (Choudhury and Hahne, "Dynamic queue length thresholds", 1998).
constexpr bool within_fair_share(std::uint64_t own, std::uint64_t all, std::uint64_t max) {
    return own + all < max;
}

}  // namespace raftbus
