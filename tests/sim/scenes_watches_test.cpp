// SPDX-License-Identifier: MPL-2.0
// Scenes of watches: what a client is told across crashes, restarts and snapshots.

#include <map>

#include "tests/sim/scene.hpp"

namespace raftbus::sim {
namespace scenes_watches_test {

// Watches all keys at one node, from a revision on.
class SceneWatch final {
public:
    SceneWatch(Scene& scene, std::uint32_t node, std::uint64_t from)
        : id_(scene.client.watch(NodeId(node), {.prefix = true, .from = from, .progress_ms = 200},
                                 "")),
          scene_(scene) {}
    const std::vector<Value>& told() const { return scene_.client.stream(id_); }
    // "watching 4; set a=1@5; delete a@6"
    std::string text() const {
        std::string text;
        for (const Value& reply : told()) {
            if (reply["progress"].is_true()) continue;
            if (!text.empty()) text += "; ";
            if (!reply["ok"].is_true())
                text += reply["error"].text();
            else if (reply["watching"].is_true())
                text += "watching " + std::to_string(reply["revision"].number());
            else
                text += std::string(reply["event"].text()) + " " +
                        std::string(reply["key"].text()) + "=" +
                        std::string(reply["value"].text()) + "@" +
                        std::to_string(reply["revision"].number());
        }
        return text;
    }
    bool wait_for(const std::string& end, Duration limit = 10s) {
        return scene_.cluster.run_until([&] { return text().ends_with(end); }, limit);
    }

private:
    std::uint64_t id_;
    Scene& scene_;
};

class WatchRegistry : public SceneTest {};
INSTANTIATE_TEST_SUITE_P(Seeds, WatchRegistry, ::testing::Range<std::uint64_t>(1, 6));

TEST_P(WatchRegistry, AFollowerTellsChangesAndThePastInTheSameWay) {
    Scene scene(3, seed());
    const std::uint32_t leader = scene.wait_for_leader();
    const std::uint32_t follower = scene.others(leader).front();
    const std::uint64_t first = scene.client.set("a", "1");
    SceneWatch now(scene, follower, first + 1);
    scene.client.set("b", "2");
    scene.client.ask(NodeId(leader), Erase{}, "a");
    scene.client.ask(NodeId(leader), Erase{}, "a");
    const std::uint64_t last = scene.client.set("end", "3");
    const std::string end = "set end=3@" + std::to_string(last);
    ASSERT_TRUE(now.wait_for(end)) << now.text();
    SceneWatch past(scene, follower, first + 1);
    ASSERT_TRUE(past.wait_for(end)) << past.text();
    EXPECT_EQ(past.text(), now.text());
    EXPECT_EQ(now.text(), "watching " + std::to_string(first) + "; set b=2@" +
                              std::to_string(first + 1) + "; delete a=@" +
                              std::to_string(first + 2) + "; " + end);
}

// The log does not say what a conditional write or a DELETE did.
TEST_P(WatchRegistry, ARestartKnowsWhatTheLogDoesNotSay) {
    ClusterOptions options = Scene::options(3, seed());
    options.node.state.replay_entries = 4;  // flushes all the time
    Scene scene(options);
    const std::uint32_t leader = scene.wait_for_leader();
    const std::uint64_t first = scene.client.set("k", "0");
    SceneWatch before(scene, leader, first);
    for (int i = 0; i < 20; ++i) {
        scene.client.ask(NodeId(leader), Set{"never", {.if_revision = 1'000}}, "k");
        scene.client.ask(NodeId(leader), Erase{}, "not there");
        scene.client.ask(NodeId(leader), Set{std::to_string(i), {}}, "k");
    }
    const std::string end = "set end=1@" + std::to_string(scene.client.set("end", "1"));
    ASSERT_TRUE(before.wait_for(end)) << before.text();
    EXPECT_EQ(before.text().find("never"), std::string::npos);
    scene.cluster.run(1s);
    scene.cluster.crash(leader);
    scene.cluster.start(leader);
    scene.wait_for_leader();
    SceneWatch after(scene, leader, first);
    ASSERT_TRUE(after.wait_for(end)) << after.text();
    EXPECT_EQ(after.text(), before.text());
}

TEST_P(WatchRegistry, AnOrderlyStopEndsThemAndAnotherNodeGoesOn) {
    Scene scene(3, seed());
    const std::uint32_t leader = scene.wait_for_leader();
    const std::uint32_t follower = scene.others(leader).front();
    SceneWatch watch(scene, follower, 0);
    ASSERT_TRUE(scene.cluster.run_until([&] { return !watch.told().empty(); }, 2s));
    const std::uint64_t revision = scene.client.set("a", "1");
    ASSERT_TRUE(watch.wait_for("set a=1@" + std::to_string(revision)));
    scene.cluster.stop(follower);
    ASSERT_TRUE(watch.wait_for("BUSY"));
    EXPECT_GE(watch.told().back()["revision"].number(), revision);
    SceneWatch next(scene, leader, watch.told().back()["revision"].number() + 1);
    const std::uint64_t later = scene.client.set("a", "2");
    EXPECT_TRUE(next.wait_for("set a=2@" + std::to_string(later))) << next.text();
}

}  // namespace scenes_watches_test
}  // namespace raftbus::sim
