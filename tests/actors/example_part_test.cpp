// SPDX-License-Identifier: MPL-2.0
// The part that docs/internals/development.md shows. The page quotes this file.
#include <gtest/gtest.h>

#include <set>

#include "actors/gateway/requests/replies.hpp"
#include "actors/timer.hpp"
#include "tests/testing/fake_context.hpp"

namespace raftbus::example_part_test {

// The page's reader adds these two names to the product.
namespace gateway_timer {
constexpr TimerId kSleeps = 0;
}
namespace client {
using SleptReply = raftbus::client::CancelledReply;
}

class GatewaySleeps {
public:
    GatewaySleeps(Context& context, TimerTable& timers, const InFlight& in_flight, Replies& replies)
        : context_(context),
          in_flight_(in_flight),
          replies_(replies),
          timer_(context, timers, gateway_timer::kSleeps, [this] { answer_due(); }) {}

    void add(RequestKey key, std::uint64_t ms) {
        // A sleep beyond the deadline is not kept, so the limit on requests also bounds `due_`.
        const Duration left = in_flight_.find(key)->deadline - context_.now();
        if (std::cmp_greater_equal(ms, left / 1ms)) return;
        due_.emplace(context_.now() + std::chrono::milliseconds(ms), key);
        timer_.fire_by(due_.begin()->first);
    }

private:
    void answer_due() {
        while (!due_.empty() && due_.begin()->first <= context_.now()) {
            replies_.give(due_.begin()->second, client::SleptReply{});
            due_.erase(due_.begin());
        }
        if (!due_.empty()) timer_.fire_by(due_.begin()->first);
    }

    Context& context_;
    const InFlight& in_flight_;
    Replies& replies_;
    std::set<std::pair<Moment, RequestKey>> due_;
    DeadlineTimer timer_;
    RAFTBUS_STATE(due_, timer_);
};

TEST(ExamplePart, AnswersEachRequestAtItsTime) {
    testing::FakeContext context({NodeId(1), ActorName::gateway});
    TimerTable timers(context);
    InFlight in_flight({10, 10, 1'000});
    Replies replies(context, in_flight, {1'000, 1'000});
    GatewaySleeps sleeps(context, timers, in_flight, replies);
    for (const std::uint64_t ms : {20, 10, 5'000})
        sleeps.add(in_flight.add({.route = SharedBytes::copy("client"),
                                  .id = "1",
                                  .deadline = context.now() + 1s,
                                  .taken = context.now()}),
                   ms);
    for (const std::size_t waiting : {2, 1}) {
        context.pass(10ms);
        EXPECT_EQ(context.timers.at(gateway_timer::kSleeps), context.now());
        timers.fire(gateway_timer::kSleeps);
        EXPECT_EQ(in_flight.size(), waiting);
    }
}

}  // namespace raftbus::example_part_test
