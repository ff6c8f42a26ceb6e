// SPDX-License-Identifier: MPL-2.0
// pace_window: how much of one kind of work a gateway may have in the log.
//
// The window is the load that would take the target time, if time grew in proportion to the load.
// A fixed delay makes that estimate too small and never too large, so the window is safe whatever
// causes the time. As in TCP, it grows only while it is used.
//
// Invariant: the size is never below `least`, so some write always fits into an empty log.
// Must not know: the unit of the load.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/check.hpp"
#include "base/fields.hpp"
#include "base/types.hpp"

namespace raftbus {

class PaceWindow {
public:
    // The size is `first` as long as nothing is known.
    PaceWindow(std::uint64_t least, std::uint64_t first)
        : least_(least), first_(first), size_(first) {
        CHECK(0 < least && least <= first);
    }

    std::uint64_t size() const { return size_; }

    // Notes that a batch of size `own` has taken that long behind a load that includes the batch.
    // A quick batch may have arrived when the others were nearly done, so it adds at most three
    // times its own size.
    void measured(std::uint64_t own, std::uint64_t load, Duration took, Duration target,
                  Moment now) {
        CHECK(own <= load);
        constexpr int kLoadFactorMax = 8;  // The window stays near the loads that were measured.
        const auto time =
            static_cast<std::uint64_t>(std::max(took, target / kLoadFactorMax).count());
        const std::uint64_t fitting =
            (load * static_cast<std::uint64_t>(target.count()) + time - 1) / time;
        size_ =
            took > target ? std::max(least_, fitting) : std::clamp(fitting, size_, size_ + 3 * own);
        if (2 * fitting >= size_) needed_at_ = now;
    }
    // Later writes may have another cost, so a size that was not needed since `time` is forgotten.
    void forget_if_unused_since(Moment time) {
        if (needed_at_ < time) size_ = std::min(size_, first_);
    }

private:
    const std::uint64_t least_, first_;
    std::uint64_t size_;
    Moment needed_at_;
    RAFTBUS_STATE(size_, needed_at_);
};

}  // namespace raftbus
