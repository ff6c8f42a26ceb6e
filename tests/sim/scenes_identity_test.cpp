// SPDX-License-Identifier: MPL-2.0
// Scenes of nodes with other data than their own: emptied disks, and first starts, which look the
// same; disks that were exchanged; and data from before a repair or a recovery.

#include "tests/sim/scene.hpp"

namespace raftbus::sim {
namespace scenes_identity_test {

class Identity : public SceneTest {
protected:
    Identity() : options_(Scene::options(3, seed())) { options_.identities = true; }

    static const Configuration& known(Scene& scene, std::uint32_t node) {
        return scene.cluster.node(node)
            .replicator()
            .log()
            .configurations()
            .in_force()
            .configuration;
    }
    static bool bound(Scene& scene, std::uint32_t node) {
        const Configuration& configuration = known(scene, node);
        return configuration.formed && configuration.version == kVersions.newest &&
               std::ranges::all_of(configuration.members,
                                   [](const Member& member) { return member.disk != 0; });
    }
    static void wait_until_bound(Scene& scene, Duration limit = kRecovery) {
        const auto all = [&] {
            for (std::uint32_t n = 1; n <= 3; ++n)
                if (scene.cluster.node(n).alive() && !bound(scene, n)) return false;
            return true;
        };
        ASSERT_TRUE(scene.cluster.run_until(all, limit));
    }

    ClusterOptions options_;
};
INSTANTIATE_TEST_SUITE_P(Seeds, Identity, ::testing::Range<std::uint64_t>(1, 6));

TEST_P(Identity, AClusterGetsAnIdAndItsDisksAreKnown) {
    Scene scene(options_);
    scene.wait_for_leader();
    wait_until_bound(scene);
    EXPECT_NE(known(scene, 1).cluster, 0u);
    EXPECT_EQ(known(scene, 1).cluster, known(scene, 2).cluster);
    EXPECT_EQ(known(scene, 1).cluster, known(scene, 3).cluster);
}

// Two nodes formed the cluster, and one of them is gone before that is committed.
TEST_P(Identity, ANodeThatAnswersLateCountsAtOnce) {
    Scene scene(options_);
    scene.cluster.cut(1, 2);
    scene.cluster.cut(1, 3);
    const std::uint32_t leader = scene.wait_for_leader(5s);
    ASSERT_TRUE(scene.cluster.run_until([&] { return known(scene, leader).formed; }, 1s));
    ASSERT_EQ(known(scene, leader).find(NodeId(1))->disk, 0u);
    scene.cluster.kill(leader == 2 ? 3 : 2);
    scene.cluster.heal();
    scene.client.set("k", "v", 5s);
}

TEST_P(Identity, AnEmptiedDiskNeitherVotesNorCounts) {
    Scene scene(options_);
    scene.wait_for_leader();
    wait_until_bound(scene);
    scene.cluster.kill(3);
    scene.client.set("k", "acknowledged");
    scene.cluster.kill(1);
    scene.cluster.kill(2);
    scene.cluster.lose_disk(2);
    scene.cluster.start(2);
    scene.cluster.start(3);
    scene.cluster.run(5s);
    EXPECT_FALSE(scene.cluster.leader()) << "one old disk and one empty one are no majority";
    scene.cluster.start(1);
    scene.wait_for_leader();
    EXPECT_EQ(scene.client.get("k"), "acknowledged");
    scene.client.set("k", "more");
    scene.cluster.kill(3);
    scene.cluster.run(2s);
    EXPECT_FALSE(scene.cluster.leader()) << "it does not acknowledge either";
}

// Seed 34062 found it. The last entry of the node's log no longer binds it to its directory, and no
// other node has that entry.
TEST_P(Identity, ALeaderThatFailsBeforeItsRemovalIsCommittedCompletesIt) {
    ClusterOptions two = Scene::options(2, seed());
    two.identities = true;
    Scene scene(two);
    scene.wait_for_leader();
    ASSERT_TRUE(scene.cluster.run_until([&] { return bound(scene, 1) && bound(scene, 2); }, 5s));
    const std::uint32_t old = scene.wait_for_leader();
    const std::uint32_t other = scene.others(old).front();
    scene.client.send(NodeId(old), AskToRemove{NodeId(old)});
    const auto has_final = [&] { return known(scene, old).find(NodeId(old)) == nullptr; };
    ASSERT_TRUE(scene.cluster.run_until(has_final, 1s));
    scene.cluster.cut(old, other);
    scene.wait_until_deposed(old);
    scene.cluster.heal();
    scene.wait_for_members("[n" + std::to_string(other) + "]", 5s);
    scene.wait_for_leader_other_than(old, 5s);
    scene.client.set("k", "w");
}

TEST_P(Identity, AnEmptiedDiskIsOfUseAgainOnceItWasDemoted) {
    Scene scene(options_);
    const std::uint32_t leader = scene.wait_for_leader();
    wait_until_bound(scene);
    const std::uint32_t lost = leader % 3 + 1;
    scene.client.set("k", "v");
    scene.cluster.kill(lost);
    scene.repair(lost);
    scene.wait_for_members("[n1, n2, n3]", 10s);
    wait_until_bound(scene);
    scene.cluster.kill(leader);
    scene.wait_for_leader_other_than(leader, 10s);
    EXPECT_EQ(scene.client.get("k"), "v");
}

// Its log comes in pieces, and the first ones still bind the node to the directory that it lost;
// and a member that lags behind tells it that it is kept out.
TEST_P(Identity, ARebuiltNodeCatchesUpThroughWhatNamesItsOldDirectory) {
    options_.node.raft.append_bytes_max = 1;
    Scene scene(options_);
    const std::uint32_t leader = scene.wait_for_leader();
    wait_until_bound(scene);
    const std::uint32_t lost = leader % 3 + 1;
    for (int i = 0; i < 20; ++i) scene.client.set("k", std::to_string(i));
    scene.cluster.kill(lost);
    constexpr std::uint64_t kDisk = 0xd15c;
    scene.cluster.send(
        {NodeId(leader), ActorName::gateway}, {NodeId(leader), ActorName::replicator},
        ChangeMembers{
            ChangeNumber(1),
            {.kind = ChangeKind::demote, .member = {.node = NodeId(lost), .disk = kDisk}}});
    const auto demoted = [&] {
        const auto now = scene.cluster.configuration();
        return now && !now->joint() && now->disk_of(NodeId(lost)) == kDisk;
    };
    ASSERT_TRUE(scene.cluster.run_until(demoted, 5s));
    const LogIndex proof(scene.client.set("k", "proof"));
    scene.cluster.empty(lost, scene.term().next(), proof, kDisk);
    scene.cluster.start(lost);
    scene.cluster.run(1ms);
    scene.cluster.send({NodeId(lost), ActorName::bus}, {NodeId(lost), ActorName::replicator},
                       KeptOut{NodeId(lost % 3 + 1)});
    scene.wait_for_members("[n1, n2, n3]", 10s);
    scene.wait_until_equal(10s);
}

// Two nodes whose disks were exchanged, or a node that got a copy of another's.
TEST_P(Identity, AnotherNodesDataIsRefusedAndUnchanged) {
    Scene scene(options_);
    scene.wait_for_leader();
    wait_until_bound(scene);
    scene.client.set("k", "v");
    scene.cluster.kill(2);
    SimNode& node = scene.cluster.node(2);
    const DataDirectory own = node.directory();
    const DataDirectory another = scene.cluster.node(1).directory();
    node.put_back(another);
    scene.cluster.start(2);
    EXPECT_EQ(node.state(), SimNode::State::refused);
    EXPECT_EQ(node.directory().files, another.files);
    node.put_back(own);
    scene.cluster.start(2);
    scene.wait_until_equal(10s);
}

TEST_P(Identity, TheDataFromBeforeARepairIsKeptOut) {
    Scene scene(options_);
    const std::uint32_t leader = scene.wait_for_leader();
    wait_until_bound(scene);
    const std::uint32_t rebuilt = leader % 3 + 1, third = rebuilt % 3 + 1;
    SimNode& node = scene.cluster.node(rebuilt);
    scene.cluster.kill(rebuilt);
    const DataDirectory old = node.directory();
    scene.repair(rebuilt);
    scene.wait_for_members("[n1, n2, n3]", 10s);
    wait_until_bound(scene);
    scene.wait_until_equal(10s);
    scene.client.set("k", "v");
    scene.cluster.kill(rebuilt);
    const DataDirectory newer = node.directory();
    node.put_back(old);
    scene.cluster.start(rebuilt);
    scene.cluster.run(1s);
    scene.cluster.kill(third);
    scene.cluster.run(5s);
    EXPECT_FALSE(scene.cluster.leader()) << "the old data elects nobody";
    scene.cluster.kill(rebuilt);
    node.put_back(newer);
    scene.cluster.start(rebuilt);
    scene.wait_for_leader(10s);
    EXPECT_EQ(scene.client.get("k"), "v");
}

// `raftbus recover`. The first entries of the survivor's log name the old cluster, so a node that
// joins must not begin with them.
TEST_P(Identity, OneSurvivorContinuesAlone) {
    options_.spares = 1;
    options_.node.raft.append_bytes_max = 1;
    Scene scene(options_);
    scene.wait_for_leader();
    wait_until_bound(scene);
    const std::uint64_t before = scene.client.set("k", "v");
    scene.wait_until_equal();
    for (const std::uint32_t n : {1, 2, 3}) scene.cluster.kill(n);
    for (const std::uint32_t n : {1, 3}) scene.cluster.retire(n);
    scene.cluster.recover(2);
    scene.cluster.start(2);
    scene.wait_for_leader();
    EXPECT_EQ(scene.members(), "[n2]");
    EXPECT_EQ(scene.client.get("k"), "v");
    EXPECT_GT(scene.client.set("k", "w"), before + kIncarnationGap);
    scene.add(4);
    scene.wait_for_members("[n2, n4]", 10s);
}

// Until its first sync after a restart, the survivor does not know that the recovery is committed.
TEST_P(Identity, ARestartedSurvivorSendsNothingOfTheOldClusterToANewNode) {
    options_.spares = 1;
    options_.node.segment_bytes = 1 << 10;
    options_.node.keep_entries = 1;
    options_.node.state.replay_entries = 10;
    Scene scene(options_);
    scene.wait_for_leader();
    wait_until_bound(scene);
    for (int i = 0; i < 30; ++i) scene.client.set("k", std::string(100, 'v'));
    scene.seconds_pass(1);
    // The survivor's stored state remains that of the old cluster.
    scene.cluster.options_of(2).state.replay_entries = UINT64_MAX;
    const std::uint64_t old_cluster = known(scene, 2).cluster;
    for (const std::uint32_t n : {1, 2, 3}) scene.cluster.kill(n);
    for (const std::uint32_t n : {1, 3}) scene.cluster.retire(n);
    scene.cluster.recover(2);
    scene.cluster.start(2);
    scene.client.change(AskToAdd{NodeId(4)});
    scene.cluster.join(4);
    scene.cluster.kill(2);
    scene.sync_takes(2, 200ms);
    scene.cluster.start(2);
    ASSERT_LT(scene.cluster.node(2).kv().flushed().index, known(scene, 2).incarnation.since);
    ASSERT_TRUE(scene.cluster.run_until([&] { return known(scene, 4).cluster != 0; }, 10s));
    EXPECT_NE(known(scene, 4).cluster, old_cluster);
    scene.wait_until_equal(10s);
}

// The other directory has no record of the promise. The simulator's rule for leases must accept
// that, because votes from that directory do not count.
TEST_P(Identity, ALeaseSurvivesAVotersRestartOnAnotherDirectory) {
    options_.node.raft.lease = 200ms;
    options_.node.raft.fast_failover = false;
    Scene scene(options_);
    const std::uint32_t leader = scene.wait_for_leader();
    wait_until_bound(scene);
    const std::uint32_t voter = leader % 3 + 1, third = voter % 3 + 1;
    scene.cluster.cut(leader, third);
    scene.seconds_pass(2);
    scene.cluster.kill(voter);
    scene.cluster.lose_disk(voter);
    scene.cluster.options_of(voter).raft.lease.reset();
    scene.cluster.start(voter);
    ASSERT_TRUE(scene.cluster.run_until([&] { return scene.cluster.node(voter).runs(); }, 1s));
    const Leader* leading = scene.cluster.node(leader).replicator().leading();
    ASSERT_TRUE(leading && leading->lease_holds());
    scene.seconds_pass(3);
    EXPECT_FALSE(scene.cluster.leader());
}

TEST_P(Identity, FirstStartsMinutesApartNeedNothingByHand) {
    ClusterOptions options = options_;
    Scene scene(options);
    for (std::uint32_t n = 1; n <= 3; ++n) scene.cluster.kill(n);
    for (std::uint32_t n = 1; n <= 3; ++n) scene.cluster.lose_disk(n);
    scene.cluster.start(1);
    scene.cluster.run(120s);
    EXPECT_FALSE(scene.cluster.leader());
    scene.cluster.start(2);
    scene.wait_for_leader(10s);
    scene.client.set("k", "v");
    scene.cluster.run(120s);
    scene.cluster.start(3);
    wait_until_bound(scene, 10s);
    scene.cluster.kill(1);
    scene.wait_for_leader_other_than(1);
    EXPECT_EQ(scene.client.get("k"), "v");
}

}  // namespace scenes_identity_test
}  // namespace raftbus::sim
