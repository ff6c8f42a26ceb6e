// SPDX-License-Identifier: MPL-2.0
// keepalive: decides when an HTTP/2 connection gets a ping, and when its client counts as gone.
#pragma once

#include <optional>

#include "base/types.hpp"

namespace raftbus::etcd {

struct KeepaliveOptions {
    Duration interval{};  // The longest silence before a ping. Zero turns the pings off.
    Duration timeout{};   // The longest silence after a ping.
};

// At most one ping is unanswered. As in gRPC, any input counts as its answer.
class Keepalive {
public:
    enum class Step : std::uint8_t { wait, ping, close };

    Keepalive(KeepaliveOptions options, Moment now) : options_(options), heard_at_(now) {}

    void on_input(Moment now) {
        heard_at_ = now;
        pinged_at_.reset();
    }

    // Call it about once a second. A ping is early rather than late, because a load balancer's
    // timeout may be close to the interval.
    Step check(Moment now) {
        constexpr Duration kCheckEvery = std::chrono::seconds(1);
        if (options_.interval == Duration::zero()) return Step::wait;
        if (pinged_at_) return now - *pinged_at_ >= options_.timeout ? Step::close : Step::wait;
        if (now - heard_at_ + kCheckEvery < options_.interval) return Step::wait;
        pinged_at_ = now;
        return Step::ping;
    }

private:
    const KeepaliveOptions options_;
    Moment heard_at_;
    std::optional<Moment> pinged_at_;  // It is set while a ping is unanswered.
};

}  // namespace raftbus::etcd
