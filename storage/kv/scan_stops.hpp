// SPDX-License-Identifier: MPL-2.0
// scan_stops: the record of one scan that has stopped without an answer, and will be repeated.
//
// The command or read that waits for the scan owns this value. Caches and jobs are shared, and may
// achieve nothing for it, so only this record guarantees that the scan ends.
//
// Invariant: each stop lies beyond all earlier ones, or counts as a repeat. After kRepeatsMax
// repeats in a row, the scan takes a step that cannot stop. Must not know: why a scan stops.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/check.hpp"

namespace raftbus {

class ScanStops {
public:
    // A few repeats are normal, because the one job may be working for another scan.
    static constexpr std::uint32_t kRepeatsMax = 4;

    // `place` is the key that the scan has reached, or nullopt if the scan has passed nothing.
    void stopped(const std::optional<std::string>& place, bool reverse) {
        CHECK(!exhausted(), "the last step cannot stop");
        if (place && (!reached_ || (reverse ? *place < *reached_ : *place > *reached_))) {
            reached_ = place;
            repeats_ = 0;
        } else {
            ++repeats_;
        }
    }
    // The owner continues behind the answer, so its next scan has a new record.
    void answered() { *this = {}; }

    // Returns true if the last stop was no advance.
    bool repeated() const { return repeats_ > 0; }
    bool exhausted() const { return repeats_ == kRepeatsMax; }

    // `ended` becomes true when a job has read ahead for this scan.
    void await_read_ahead(std::shared_ptr<const bool> ended) { read_ahead_ = std::move(ended); }
    bool was_read_ahead() const { return read_ahead_ && *read_ahead_; }

private:
    std::optional<std::string> reached_;      // The farthest stop.
    std::uint32_t repeats_ = 0;               // The stops since then.
    std::shared_ptr<const bool> read_ahead_;  // It is null if the scan has asked for no such job.
};

}  // namespace raftbus
