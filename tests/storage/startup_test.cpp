// SPDX-License-Identifier: MPL-2.0
#include "storage/startup.hpp"

#include <gtest/gtest.h>

#include "tests/testing/log_scene.hpp"

namespace raftbus::testing {
namespace startup_test {

// A node that was started once, with --peers, and stopped.
class FirstStart : public ::testing::Test {
protected:
    void SetUp() override {
        ASSERT_TRUE(save_identity(disk_, identity_));
        ASSERT_TRUE(open_log(disk_, identity_, {}).ok());
    }
    SimDisk disk_;
    Identity identity_{"prod-eu",
                       NodeId(1),
                       {{NodeId(1), true, "tcp://10.0.0.1:7239", ""},
                        {NodeId(2), true, "tcp://10.0.0.2:7239", ""}}};
};

TEST_F(FirstStart, OneThatNeverTookPartMakesRoomForAnother) {
    ASSERT_TRUE(never_took_part(disk_, identity_));
    forget_first_start(disk_);
    EXPECT_FALSE(load_identity(disk_)->has_value());
    identity_.cluster = "prod-us";
    ASSERT_TRUE(save_identity(disk_, identity_));
    EXPECT_TRUE(open_log(disk_, identity_, {}).ok()) << "no file of the other one is in the way";
}

TEST_F(FirstStart, ANodeThatEnteredATermCounts) {
    auto log = open_log(disk_, identity_, {});
    ASSERT_TRUE((*log)->stage(HardState{Term(1), NodeId(2)}));
    (*log)->sync();
    log->reset();
    EXPECT_FALSE(never_took_part(disk_, identity_));
}

TEST_F(FirstStart, ANodeThatJoinedOrIsRebuiltCounts) {
    Identity joined = identity_;
    joined.members.push_back({NodeId(3), false, "tcp://10.0.0.3:7239", ""});
    EXPECT_FALSE(never_took_part(disk_, joined)) << "the cluster knows it";
    Identity rebuilt = identity_;
    rebuilt.rejoin_at = LogIndex(7);
    EXPECT_FALSE(never_took_part(disk_, rebuilt));
}

}  // namespace startup_test
}  // namespace raftbus::testing
