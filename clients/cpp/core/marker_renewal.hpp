// SPDX-License-Identifier: MPL-2.0
// marker_renewal: renews the marker that the holders of a queue share as lock/NAME.
//
// Must not know: when a renewal is due, and the holder's own key.
#pragma once

#include "clients/cpp/core/calls.hpp"
#include "clients/cpp/core/lock_layout.hpp"

namespace raftbus::v1::detail {

// Follows the marker when another holder raises its time to live. It never creates the key, and
// never writes a value that the key does not have already.
class MarkerRenewal {
public:
    struct Terms {
        std::string key;
        Duration timeout;   // The time limit of one request.
        Duration patience;  // The time for its first attempt.
    };

    MarkerRenewal(Loop& loop, Calls& calls, Terms terms, LockMarker marker)
        : calls_(calls), terms_(std::move(terms)), marker_(marker), next_(loop) {}

    // `finish` gets Code::condition_failed if the key is no marker. Do not call this method from a
    // callback of Calls, or before the last call has finished.
    void renew(Calls::Finish finish);

private:
    void read_marker(Calls::Finish finish);
    void send(Body body, Calls::Finish finish);

    Calls& calls_;
    const Terms terms_;
    LockMarker marker_;  // The value that the key had last.
    Timer next_;         // It fires when the next request of a renewal is due.
    std::shared_ptr<void> alive_ = std::make_shared<char>();
};

}  // namespace raftbus::v1::detail
