// SPDX-License-Identifier: MPL-2.0
// load_sampler: chooses the requests from which the load statistics are estimated.
#pragma once

#include <algorithm>

#include "base/random.hpp"
#include "base/types.hpp"

namespace raftbus {

// Chooses about 100 messages per second at any load, and every message below that rate. The chance
// of a message grows with its size, so a few large ones are not missed. The expected weight of
// every message is 1, so sums of weights are unbiased.
class LoadSampler {
public:
    // Returns the number of messages that this one represents, or 0 if it is not chosen.
    double weight_of(std::uint64_t bytes, Moment now) {
        if (now >= period_end_) begin_period(now);
        const auto units = static_cast<std::int64_t>(1 + bytes / kUnitBytes);
        units_ += units;
        if (units < stride_ && (countdown_ -= units) > 0) return 0;
        return weight_of_chosen(units);
    }

private:
    static constexpr std::uint64_t kUnitBytes = 512;
    static constexpr Duration kPeriod = std::chrono::milliseconds(250);
    static constexpr std::int64_t kSamplesPerPeriod = 25;

    [[gnu::noinline]] double weight_of_chosen(std::int64_t units) {
        if (units >= stride_) return choose(1);
        std::int64_t hits = 0;
        for (; countdown_ <= 0; ++hits) countdown_ += draw_gap();
        return choose(static_cast<double>(hits * stride_) / static_cast<double>(units));
    }
    [[gnu::noinline]] void begin_period(Moment now) {
        const Duration elapsed = now - period_end_ + kPeriod;
        set_stride(units_ * kPeriod.count() / elapsed.count() / kSamplesPerPeriod);
        units_ = 0;
        period_end_ = now + kPeriod;
    }
    // A sudden rise of the load does not wait for the end of the period.
    double choose(double weight) {
        if (++samples_ > 2 * kSamplesPerPeriod) set_stride(8 * stride_);
        return weight;
    }
    // The first gap is the shorter of two, as the rest of a gap at a random moment is.
    void set_stride(std::int64_t stride) {
        stride_ = std::max<std::int64_t>(stride, 1);
        countdown_ = std::min(draw_gap(), draw_gap());
        samples_ = 0;
    }
    // Random gaps keep a periodic load from hiding between the samples.
    std::int64_t draw_gap() {
        return 1 + static_cast<std::int64_t>(
                       random_.below(static_cast<std::uint64_t>(2 * stride_ - 1)));
    }

    Random random_{1};
    std::int64_t stride_ = 1;     // The mean number of units between two samples.
    std::int64_t countdown_ = 1;  // The number of units until the next sample.
    std::int64_t units_ = 0;      // The units of this period so far.
    std::int64_t samples_ = 0;    // The samples since the stride was set.
    Moment period_end_;
};

}  // namespace raftbus
