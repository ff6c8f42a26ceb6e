// SPDX-License-Identifier: MPL-2.0
// scene: a cluster in virtual time, and a client that waits for its answers:
// `scene.cluster.crash(1); scene.client.set("k", "v");`
//
// Owns: both, and how long the nodes' disks take. A wait that times out throws, which fails the
// test. Safety needs no assertions: the cluster checks its rules after every step.
#pragma once

#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "actors/election/election.hpp"
#include "actors/replicator/replicator.hpp"
#include "sim/clients/client_frames.hpp"
#include "sim/cluster.hpp"

namespace raftbus::sim {

using namespace std::chrono_literals;

// "Recovers": a leader, and answers, within three election time-outs.
inline constexpr Duration kRecovery = 3 * 600ms;

// The requests that only scenes send by name.
struct AskStatus : AskFor {
    AskStatus() : AskFor{"STATUS"} {}
};
struct AskHeartbeat : AskFor {
    AskHeartbeat() : AskFor{"HEARTBEAT"} {}
};
struct AskAboutNode : AskFor {
    AskAboutNode(std::string_view name, NodeId node)
        : AskFor{name, {{"node", std::uint64_t{node.value}}}} {}
};
struct AskToAdd : AskAboutNode {
    explicit AskToAdd(NodeId node, bool learner = false) : AskAboutNode("ADD", node) {
        const Member member = simulated_member(node, true);
        fields.emplace_back("peer", member.peer);
        fields.emplace_back("client", member.client);
        if (learner) fields.emplace_back("learner", true);
    }
};
struct AskToRemove : AskAboutNode {
    explicit AskToRemove(NodeId node) : AskAboutNode("REMOVE", node) {}
};
struct AskToPromote : AskAboutNode {
    explicit AskToPromote(NodeId node) : AskAboutNode("PROMOTE", node) {}
};
struct AskToDemote : AskAboutNode {
    explicit AskToDemote(NodeId node) : AskAboutNode("DEMOTE", node) {}
};

// One that asks nodes by their number and runs the cluster until it is answered.
class SceneClient final : private ClientEvents {
public:
    explicit SceneClient(Cluster& cluster) : cluster_(cluster) { cluster.listen(this); }
    ~SceneClient() { cluster_.listen(nullptr); }
    SceneClient(const SceneClient&) = delete;
    SceneClient& operator=(const SceneClient&) = delete;

    // Sends a request and does not wait. Returns its number.
    std::uint64_t send(NodeId node, const Ask& ask, const std::string& key = {},
                       Duration timeout = 2s, Reading reading = Reading::linearizable,
                       const Manner& manner = {});
    // nullopt: not answered yet.
    std::optional<Value> answer(std::uint64_t number) const;
    // Runs the cluster until the number is answered, or for `limit`.
    std::optional<Value> wait(std::uint64_t number, Duration limit);
    // Asks one node; without any answer some time after the timeout, the error is "SILENCE".
    Value ask(NodeId node, const Ask& ask, const std::string& key = {}, Duration timeout = 2s,
              Reading reading = Reading::linearizable, const Manner& manner = {});

    // Asks one node after the other until one has done it; throws if none has within `limit`. Not
    // for what must happen once.
    std::uint64_t set(const std::string& key, const std::string& value, Duration limit = 10s);
    // nullopt: the key is absent.
    std::optional<std::string> get(const std::string& key, Duration limit = 10s);
    // AskToAdd, AskToRemove, AskToPromote, AskToDemote.
    void change(const Ask& ask, Duration limit = 10s);
    // A session's id.
    std::uint64_t open_session(Duration limit = 10s) {
        return insist(AskSession{}, {}, limit)["session"].number();
    }
    // Begins a watch and does not wait. Returns its number.
    std::uint64_t watch(NodeId node, const AskWatch& ask, const std::string& key) {
        const std::uint64_t number = send(node, ask, key);
        streams_[number];
        return number;
    }
    // Its messages so far.
    const std::vector<Value>& stream(std::uint64_t number) const { return streams_.at(number); }
    // Everything that is there.
    Value::List scan(Duration limit = 10s) { return insist(ScanAll{}, {}, limit)["items"].list(); }

private:
    void on_reply(const ClientFrame& frame) override;
    Heard on_stream(const StreamFrame& frame) override;
    Value insist(const Ask& ask, const std::string& key, Duration limit);

    Cluster& cluster_;
    std::uint64_t last_ = 0;
    std::uint32_t next_node_ = 0;
    std::map<std::uint64_t, Value> answers_;
    std::map<std::uint64_t, std::vector<Value>> streams_;
};

class Scene {
public:
    using Nodes = std::vector<std::uint32_t>;

    // All nodes run, and their disks take a third of a millisecond for a sync.
    explicit Scene(std::size_t nodes, std::uint64_t seed) : Scene(options(nodes, seed)) {}
    explicit Scene(const ClusterOptions& options);

    static ClusterOptions options(std::size_t nodes, std::uint64_t seed);

    // The number of the node that leads, once there is one.
    std::uint32_t wait_for_leader(Duration limit = kRecovery);
    // The same, for another node than that one, which has also committed an entry in its term.
    std::uint32_t wait_for_leader_other_than(std::uint32_t node, Duration limit = kRecovery);
    // Until the node knows that it no longer leads, which it may learn after the others.
    void wait_until_deposed(std::uint32_t node, Duration limit = kRecovery);
    // Until all members that should run have the same log, committed, durable and applied to its
    // end.
    void wait_until_equal(Duration limit = kRecovery);
    bool equal() const;

    Nodes others(std::uint32_t node) const { return others(Nodes{node}); }
    Nodes others(const Nodes& nodes) const;
    // Cuts the nodes off from all others.
    void isolate(const Nodes& nodes, Network::Cut how = Network::Cut::loses) {
        cluster.part(nodes, others(nodes), how);
    }
    // Adds the node, starts it on its machine, and waits until it votes.
    void add(std::uint32_t node);
    void remove(std::uint32_t node);
    // What `raftbus repair` does for a node that is down: it is demoted, and comes back empty.
    void repair(std::uint32_t node);
    // Until the members, as the leader knows them, read so: "[n1, n2] learners=[n3]".
    void wait_for_members(const std::string& members, Duration limit = kRecovery);
    std::string members() const;
    // The highest term that any living node has seen.
    Term term() const;
    Term term_of(std::uint32_t node) const { return cluster.node(node).replicator().fence(); }
    void sync_takes(std::uint32_t node, Duration time);
    void seconds_pass(int seconds) { cluster.run(std::chrono::seconds(seconds)); }

    Cluster cluster;
    SceneClient client{cluster};
};

// Each scene is played with several seeds: the same faults, other moments.
class SceneTest : public ::testing::TestWithParam<std::uint64_t> {
protected:
    static std::uint64_t seed() { return GetParam(); }
};

}  // namespace raftbus::sim
