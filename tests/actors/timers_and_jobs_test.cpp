// SPDX-License-Identifier: MPL-2.0
#include <gtest/gtest.h>

#include "actors/state_machine/jobs.hpp"
#include "actors/timer.hpp"
#include "tests/testing/fake_context.hpp"

namespace raftbus::timers_and_jobs_test {

struct TimersAndJobs : ::testing::Test {
    void start_job(JobId id, StateToken token, char name) {
        const auto done = [this, name] {
            calls += name;
            return JobOutcome();
        };
        jobs.run({.id = id, .token = std::move(token), .work = [] {}, .done = done});
    }
    void finish_job(JobId id) { EXPECT_EQ(jobs.finish(id).damage, ""); }

    testing::FakeContext context{{NodeId(1), ActorName::state_machine}};
    TimerTable timers{context};
    StateJobs jobs{context};
    std::string calls;
};

TEST_F(TimersAndJobs, OnlyARunningTimerCallsItsHandlerAndOnlyOnce) {
    Timer first(timers, 1, [this] { calls += 'a'; });
    Timer second(timers, 3, [this] { calls += 'b'; });
    first.start(1s);
    second.start(1s);
    first.stop();
    for (const TimerId id : {1, 2, 3, 3, 4}) timers.fire(id);
    EXPECT_EQ(calls, "b");
    EXPECT_FALSE(second.running());
}

TEST_F(TimersAndJobs, ADeadlineTimerKeepsItsEarliestDeadline) {
    DeadlineTimer timer(context, timers, 1, [&] { timer.fire_by(context.now() + 9s); });
    for (const Duration after : {2s, 1s, 3s}) timer.fire_by(context.now() + after);
    EXPECT_EQ(context.timers.at(1), context.now() + 1s);
    timers.fire(1);
    EXPECT_EQ(context.timers.at(1), context.now() + 9s);
}

TEST_F(TimersAndJobs, JobsWithOneIdEndInOrder) {
    start_job(1, StateToken::none(), 'a');
    start_job(1, StateToken::none(), 'b');
    start_job(2, StateToken::none(), 'c');
    for (const JobId id : {2, 1, 1}) finish_job(id);
    EXPECT_EQ(calls, "cab");
}

TEST_F(TimersAndJobs, TheStateIsInUseUntilTheLastTokenIsReleased) {
    start_job(1, StateToken::none(), 'a');
    EXPECT_FALSE(jobs.state_in_use());
    StateToken early = jobs.token();
    EXPECT_TRUE(jobs.state_in_use());
    start_job(2, std::move(early), 'b');
    start_job(3, jobs.token(), 'c');
    finish_job(3);
    EXPECT_TRUE(jobs.state_in_use());
    finish_job(2);
    EXPECT_FALSE(jobs.state_in_use());
}

}  // namespace raftbus::timers_and_jobs_test
