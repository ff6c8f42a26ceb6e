// SPDX-License-Identifier: MPL-2.0
// announcement: tells the cluster which version of the user's machine this node's program has.
#pragma once

#include <cstdint>
#include <optional>

#include "actors/context.hpp"
#include "actors/gateway/requests/in_flight.hpp"

namespace raftbus {

// A process announces its version once. At most one attempt is in flight, and a failed attempt is
// repeated in a later turn.
class Announcement {
public:
    // `version` is 0 if the program has no machine.
    explicit Announcement(std::uint32_t version) : version_(version) {}

    std::uint32_t version() const { return version_; }
    bool needed() const { return version_ != 0; }

    // Returns the request that carries a new attempt, if one is due.
    std::optional<RequestKey> begin_if_due(InFlight& in_flight, Moment now) {
        constexpr Duration kRetryAfter = 1s, kTimeout = 5s;
        if (!needed() || now < not_before_ || (request_ && in_flight.has(*request_))) return {};
        not_before_ = now + kRetryAfter;
        request_ = in_flight.add(
            {.op = client::kOp<client::NoOp>, .deadline = now + kTimeout, .internal = true});
        return request_;
    }
    // Call it for each write of the gateway's own that has succeeded.
    void on_written(RequestKey key) {
        if (key == request_) version_ = 0;
    }

private:
    std::uint32_t version_;  // It is 0 once nothing is left to announce.
    std::optional<RequestKey> request_;
    Moment not_before_;

    RAFTBUS_STATE(version_, request_, not_before_);
};

}  // namespace raftbus
