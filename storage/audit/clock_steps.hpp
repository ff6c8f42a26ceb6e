// SPDX-License-Identifier: MPL-2.0
// clock_steps: finds the places in an archive at which its node's clock was corrected.
//
// The offset of a batch is the time of its line minus the cluster's clock, which is never
// corrected. A node that lags has a higher offset for a while. An offset is steady once it has
// lasted, and a step is a change of the steady offset within a term, or a time that falls.
#pragma once

#include <cstdlib>
#include <optional>
#include <utility>

#include "storage/audit/changes.hpp"

namespace raftbus {

class ClockSteps {
public:
    struct Step {
        LogIndex revision;       // The first revision with the corrected time.
        WallTime before, after;  // The times of the lines on both sides.
        std::int64_t by_us = 0;  // It is negative if the clock was set back.

        // Returns true if the clock has shown that time twice, or may have skipped it.
        bool blurs(WallTime moment) const {
            const std::int64_t back_us = std::max<std::int64_t>(-by_us, 0);
            return before.value - back_us <= moment.value && moment.value < after.value + back_us;
        }
    };

    // Takes the lines in their order. A step forward is reported once the new offset is steady.
    std::optional<Step> see(const ArchiveLine& line) {
        const auto batch = line.batch_time();
        if (!line.time || (!batch && line.complete)) return std::nullopt;
        Step here{line.revision, std::exchange(time_, line.time), line.time};
        here.by_us = here.after.value - here.before.value;
        const bool has_fallen = here.by_us < -kJitterUs;
        if (!batch) return has_fallen ? std::optional(here) : std::nullopt;

        const Run run{here, *batch, line.time.value - batch->clock.value};
        if (run_ && (has_fallen || (steady_ && run.offset < steady_->offset - kStepUs))) {
            here.by_us = std::min(here.by_us, run.offset - run_->offset);
            run_ = run;
            steady_.reset();
            return here;
        }
        if (!run_ || std::abs(run.offset - run_->offset) > kJitterUs) run_ = run;
        if (batch->clock.value - run_->batch.clock.value < kSteadyUs) return std::nullopt;
        const std::optional<Run> earlier = std::exchange(steady_, run_);
        if (!earlier || earlier->batch.term != run_->batch.term) return std::nullopt;
        Step forward = run_->start;
        forward.by_us = run_->offset - earlier->offset;
        return forward.by_us > kStepUs ? std::optional(forward) : std::nullopt;
    }

private:
    // The first of some consecutive batches with the same offset.
    struct Run {
        Step start;
        ArchiveLine::BatchTime batch;
        std::int64_t offset = 0;
    };
    static constexpr std::int64_t kJitterUs = 20'000, kSteadyUs = 100'000, kStepUs = 500'000;

    WallTime time_;  // The time of the last line.
    std::optional<Run> run_, steady_;
};

}  // namespace raftbus
