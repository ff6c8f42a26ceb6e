// SPDX-License-Identifier: MPL-2.0
// The two ways to pass tasks between threads.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <latch>

#include "base/os/inbox.hpp"
#include "base/os/task_threads.hpp"

namespace raftbus::tasks_test {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

TEST(TaskThreads, FinishEndsAPauseAndRunsAllTasksInOrderExceptTheCancelledOnes) {
    std::vector<int> ran;
    TaskThreads thread;
    thread.set_paused(true);
    thread.post([&] { thread.post([&] { ran.push_back(4); }); });
    thread.start("test");
    for (const int number : {1, 2, 3})
        thread.post([&ran, number] { ran.push_back(number); }, number);
    thread.cancel(2);
    thread.finish();
    EXPECT_THAT(ran, ElementsAre(1, 3, 4));
}

TEST(TaskThreads, StopWaitsOnlyForTheTaskThatHasBegun) {
    std::vector<int> ran;
    std::latch paused(1);
    TaskThreads thread;
    thread.post([&] {
        thread.set_paused(true);
        paused.count_down();
        ran.push_back(1);
    });
    thread.post([&] { ran.push_back(2); });
    thread.start("test");
    paused.wait();
    thread.stop();
    EXPECT_THAT(ran, ElementsAre(1));
}

TEST(TaskThreads, TwoThreadsRunTwoTasksAtATime) {
    std::latch both(2);
    TaskThreads threads;
    threads.start("test", 2);
    for (int i = 0; i < 2; ++i) threads.post([&] { both.arrive_and_wait(); });
    threads.finish();
    EXPECT_TRUE(both.try_wait());
}

TEST(Inbox, OnlyTheFirstWaitingTaskWakesTheOwner) {
    int wakes = 0;
    std::vector<int> ran;
    Inbox inbox([&] { ++wakes; });
    inbox.post([&] { inbox.post([&] { ran.push_back(2); }); });
    inbox.post([&] { ran.push_back(1); });
    EXPECT_EQ(wakes, 1);
    EXPECT_THAT(ran, IsEmpty());
    inbox.run_tasks();
    EXPECT_EQ(wakes, 2);
    EXPECT_THAT(ran, ElementsAre(1));
    inbox.run_tasks();
    EXPECT_THAT(ran, ElementsAre(1, 2));
}

TEST(Inbox, AfterCloseOnlyTheEarlierTasksRun) {
    std::vector<int> ran;
    Inbox inbox([] {});
    EXPECT_TRUE(inbox.post([&] { ran.push_back(1); }));
    inbox.close();
    EXPECT_FALSE(inbox.post([&] { ran.push_back(2); }));
    inbox.run_tasks();
    EXPECT_THAT(ran, ElementsAre(1));
}

}  // namespace raftbus::tasks_test
