// SPDX-License-Identifier: MPL-2.0
// backoff: pauses that double between the attempts at something that keeps failing. A value.
#pragma once

#include <algorithm>

#include "base/fields.hpp"
#include "base/types.hpp"

namespace raftbus {

class Backoff {
public:
    static constexpr Duration kFirstPause = std::chrono::seconds(1);
    static constexpr Duration kPauseMax = std::chrono::seconds(8);

    bool pausing(Moment now) const { return now < until_; }
    // True from the first pause on.
    bool begun() const { return pause_ > Duration(); }
    void pause(Moment now) {
        pause_ = std::clamp(2 * pause_, kFirstPause, kPauseMax);
        until_ = now + pause_;
    }

private:
    Duration pause_{};
    Moment until_{};
    RAFTBUS_STATE(pause_, until_);
};

}  // namespace raftbus
