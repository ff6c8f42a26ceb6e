// SPDX-License-Identifier: MPL-2.0
// machine_test: the calls for a state machine, against a cluster with a counter.
#include <gtest/gtest.h>

#include <raftbus/client.hpp>

namespace {

TEST(Machine, AppliesCommandsAndAnswersQueries) {
    const auto client = raftbus::Client::open({.timeout = std::chrono::seconds(30)}).value();
    const raftbus::MachineResult added = client.apply("add 2").wait().value();
    EXPECT_EQ(added, (raftbus::MachineResult{"2", false, added.revision}));
    const raftbus::MachineResult refused = client.apply("fly").wait().value();
    EXPECT_EQ(refused, (raftbus::MachineResult{"unknown command", true, refused.revision}));
    const raftbus::MachineResult total = client.query("total").wait().value();
    EXPECT_EQ(total.value, "2");
    EXPECT_GT(refused.revision, added.revision);
    EXPECT_GE(total.revision, refused.revision);
    EXPECT_EQ(client.query("sleep 1500").wait().value().value, "slept");
}

}  // namespace
