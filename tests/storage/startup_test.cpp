// SPDX-License-Identifier: MPL-2.0
#include "storage/startup.hpp"

#include <gtest/gtest.h>

#include "storage/log/applied_mark.hpp"
#include "storage/log/format.hpp"
#include "storage/log/log_mark.hpp"
#include "tests/testing/log_scene.hpp"

namespace raftbus::testing {
namespace startup_test {

// A node that was started once, with --peers, and stopped.
class FirstStart : public ::testing::Test {
protected:
    void SetUp() override {
        ASSERT_TRUE(save_identity(disk_, identity_));
        ASSERT_TRUE(open_log(disk_, identity_, {}).ok());
        save_log_mark(disk_, identity_.disk);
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

TEST_F(FirstStart, ALostLogIsNoFirstStart) {
    EXPECT_TRUE(check_log_exists(disk_, identity_).ok());
    disk_.remove(segment_name(1));
    EXPECT_FALSE(check_log_exists(disk_, identity_).ok());
    EXPECT_FALSE(never_took_part(disk_, identity_));
    forget_identity(disk_);
    EXPECT_FALSE(load_identity(disk_).ok());
}

TEST_F(FirstStart, ACrashBeforeTheFirstSegmentLosesNothing) {
    forget_first_start(disk_);
    ASSERT_TRUE(save_identity(disk_, identity_));
    EXPECT_TRUE(check_log_exists(disk_, identity_).ok());
    ASSERT_TRUE(disk_.create_file(segment_name(1), kSegmentBytesMin));
    EXPECT_TRUE(check_log_exists(disk_, identity_).ok());
}

TEST_F(FirstStart, ALogMustReachTheAppliedMarkUnlessTheNodeIsBeingRebuilt) {
    save_applied_mark(disk_, identity_hash(identity_), {LogIndex(5), Term(1)});
    EXPECT_TRUE(check_applied_mark(disk_, identity_, LogIndex(5)).ok());
    EXPECT_FALSE(check_applied_mark(disk_, identity_, LogIndex(4)).ok());
    identity_.rejoin_at = LogIndex(7);
    EXPECT_TRUE(check_applied_mark(disk_, identity_, LogIndex(0)).ok());
}

TEST_F(FirstStart, ARepairCancelsBothMarks) {
    save_applied_mark(disk_, identity_hash(identity_), {LogIndex(5), Term(1)});
    disk_.remove(segment_name(1));
    ++identity_.disk;
    EXPECT_FALSE(check_log_exists(disk_, identity_).ok());
    identity_.rejoin_at = LogIndex(7);
    EXPECT_TRUE(check_log_exists(disk_, identity_).ok());
}

}  // namespace startup_test
}  // namespace raftbus::testing
