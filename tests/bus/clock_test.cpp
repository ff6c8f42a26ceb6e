// SPDX-License-Identifier: MPL-2.0
// Leases and promises are measured by a clock that advances while a machine is suspended. The test
// simulates that with a time namespace in which this clock alone is ahead.
#include "base/os/clock.hpp"

#include <gtest/gtest.h>
#include <sched.h>
#include <sys/wait.h>
#include <unistd.h>

#include <fstream>

namespace raftbus {
namespace clock_test {

constexpr int kNoNamespaces = 77;

int ahead_in_a_namespace() {
    const bool namespaces =
        unshare(CLONE_NEWTIME) == 0 || unshare(CLONE_NEWUSER | CLONE_NEWTIME) == 0;
    if (!namespaces) return kNoNamespaces;
    if (!(std::ofstream("/proc/self/timens_offsets") << "boottime 5000 0\n").flush())
        return kNoNamespaces;
    const Moment before = steady_now();
    const pid_t child = fork();  // only children are in the new namespace
    if (child == 0) _exit(steady_now() - before >= std::chrono::seconds(5000) ? 0 : 1);
    int status = 0;
    waitpid(child, &status, 0);
    return WIFEXITED(status) ? WEXITSTATUS(status) : 1;
}

TEST(Clock, GoesOnWhileTheMachineIsSuspended) {
    const pid_t child = fork();
    if (child == 0) _exit(ahead_in_a_namespace());
    int status = 0;
    ASSERT_EQ(waitpid(child, &status, 0), child);
    ASSERT_TRUE(WIFEXITED(status));
    if (WEXITSTATUS(status) == kNoNamespaces) GTEST_SKIP() << "no time namespaces here";
    EXPECT_EQ(WEXITSTATUS(status), 0);
}

}  // namespace clock_test
}  // namespace raftbus
