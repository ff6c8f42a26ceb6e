// SPDX-License-Identifier: MPL-2.0
// Members whose addresses change: they are found again, and the configuration gets their addresses.
#include "tests/sim/scene.hpp"

namespace raftbus::sim {
namespace scenes_moves_test {

class Moves : public SceneTest {
protected:
    static ClusterOptions options() {
        ClusterOptions options = Scene::options(3, seed());
        options.identities = true;
        return options;
    }
    // The configuration has every member's address.
    bool known() const {
        const auto now = scene.cluster.configuration();
        if (!now) return false;
        return std::ranges::all_of(now->members, [&](const Member& member) {
            return member.peer == scene.cluster.places().at(member.node).peer;
        });
    }
    void comes_back(std::uint32_t node) {
        if (scene.cluster.node(node).alive()) scene.cluster.kill(node);
        scene.cluster.move(node, ++place_);
        scene.cluster.start(node);
    }
    void is_known() {
        EXPECT_TRUE(scene.cluster.run_until([&] { return known(); }, kRecovery));
        scene.client.set("after", "v");
        scene.wait_until_equal();
    }

    Scene scene{options()};
    std::uint64_t place_ = 0;
};

TEST_P(Moves, TheLeaderComesBackElsewhere) {
    const std::uint32_t leader = scene.wait_for_leader();
    scene.client.set("before", "v");
    comes_back(leader);
    is_known();
}

TEST_P(Moves, AllComeBackElsewhere) {
    scene.wait_for_leader();
    scene.client.set("before", "v");
    for (std::uint32_t n = 1; n <= 3; ++n) scene.cluster.kill(n);
    for (std::uint32_t n = 1; n <= 3; ++n) comes_back(n);
    is_known();
    EXPECT_EQ(scene.client.get("before"), "v");
}

TEST_P(Moves, TwoSwapTheirAddresses) {
    scene.wait_for_leader();
    scene.client.set("before", "v");
    for (const std::uint32_t n : {1, 2}) scene.cluster.kill(n);
    scene.cluster.swap_places(1, 2);
    for (const std::uint32_t n : {1, 2}) scene.cluster.start(n);
    is_known();
}

// It had not heard of the others' moves when it went down.
TEST_P(Moves, ANodeThatWasAwayWhileAllOthersMovedIsFoundByThem) {
    scene.wait_for_leader();
    scene.client.set("before", "v");
    scene.cluster.kill(3);
    for (const std::uint32_t n : {1, 2}) {
        comes_back(n);
        EXPECT_TRUE(scene.cluster.run_until([&] { return known(); }, kRecovery));
    }
    scene.cluster.start(3);
    is_known();
}

INSTANTIATE_TEST_SUITE_P(Seeds, Moves, ::testing::Values(1, 2, 3));

}  // namespace scenes_moves_test
}  // namespace raftbus::sim
