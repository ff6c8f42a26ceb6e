// SPDX-License-Identifier: MPL-2.0
// A demotion binds a member to the directory with which it next answers. The old-disk fault would
// later take that directory away, so the simulator never applies both faults to one node.

#include <gtest/gtest.h>

#include "sim/faults/families.hpp"

namespace raftbus::sim {
namespace old_disk_fault_test {

class OldDiskFault : public ::testing::Test {
protected:
    void SetUp() override {
        cluster.start();
        ASSERT_TRUE(cluster.run_until([this] { return state.all_are_bound(cluster); }, 10s));
        follower = cluster.leader().value().value % 3 + 1;
        directories.keep_copy(follower);
    }
    // No time passes, so each change is drawn for the same three voters.
    void draw_many_membership_changes() {
        for (int i = 0; i < 500; ++i) members.start({.fault = Fault::membership}, random);
    }
    void inject_old_disk() { directories.start({.fault = Fault::old_disk, .lasts = 1s}, random); }

    Cluster cluster{{.identities = true}};
    Plan plan;
    FaultState state;
    FaultFamily base{cluster, plan, state};
    DirectoryFaults directories{base};
    MemberFaults members{base, directories};
    Random random{1};
    std::uint32_t follower = 0;
};

TEST_F(OldDiskFault, SparesAMemberThatMayHaveBeenDemoted) {
    draw_many_membership_changes();
    inject_old_disk();
    EXPECT_FALSE(directories.is_swapped(follower));
}

TEST_F(OldDiskFault, PreventsTheDemotionOfItsVictim) {
    inject_old_disk();
    ASSERT_TRUE(directories.is_swapped(follower));
    draw_many_membership_changes();
    EXPECT_EQ(state.unbound.size(), 2U);
    EXPECT_FALSE(state.unbound.contains(NodeId(follower)));
}

}  // namespace old_disk_fault_test
}  // namespace raftbus::sim
