// SPDX-License-Identifier: MPL-2.0
// scan_shedder: keeps a storm of scans from spending all work on scans that are about to time out.
//
// The cost of a scan is unknown in advance, so nothing is refused until scans time out again and
// again while the state machine works on scans. From then on, a scan is refused once it has waited
// for half of its timeout, or for kWaitMax. That ends when no scan has been refused for kLasts.
//
// Invariant: without a timeout, there is no refusal. Must not know: what a scan reads.
#pragma once

#include <algorithm>

#include "actors/gateway/requests/in_flight.hpp"

namespace raftbus {

class ScanShedder {
public:
    static constexpr Duration kWaitMax = std::chrono::seconds(1), kLasts = std::chrono::seconds(2);
    // The timeouts after one stall are closer together than this.
    static constexpr Duration kApart = std::chrono::milliseconds(200);

    // The state machine has returned a group in which a scan had timed out. `timeout` belongs to
    // the scan that was due first.
    void timed_out(Duration timeout, Moment now) {
        if (now >= suspect_until_) first_timeout_ = now;
        suspect_until_ = now + kLasts;
        if (now - first_timeout_ < kApart) return;
        timeout_ = now < shed_until_ ? std::max(timeout_, timeout) : timeout;
        shed_until_ = now + kLasts;
    }

    // Decides about a scan that has not begun. A much more patient client keeps waiting.
    bool refuses(const InFlightRequest& scan, Moment now) {
        const Duration timeout = scan.deadline - scan.taken;
        if (now >= shed_until_ || timeout > 2 * timeout_) return false;
        if (now - scan.taken <= std::min(timeout / 2, kWaitMax)) return false;
        shed_until_ = refusing_until_ = now + kLasts;
        return true;
    }
    bool has_refused_lately(Moment now) const { return now < refusing_until_; }

private:
    Moment first_timeout_;  // The start of a series of timeouts, which ends at `suspect_until_`.
    Moment suspect_until_;
    Duration timeout_{};  // The longest timeout that scans have missed.
    Moment shed_until_, refusing_until_;
    RAFTBUS_STATE(first_timeout_, suspect_until_, timeout_, shed_until_, refusing_until_);
};

}  // namespace raftbus
