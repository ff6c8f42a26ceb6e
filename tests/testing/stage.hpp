// SPDX-License-Identifier: MPL-2.0
// stage: a simulated cluster that a test moves by hand, one message at a time. The test delivers,
// holds back, drops or duplicates messages, so it can play every race between two actors of a node.
// The invariants are checked after every step.
//
// The conversation is that between election, replicator and storage. Messages to gateways, state
// machines and the bus, and from state machines, are delivered at once and not reported, unless the
// test has held that pair.
//
// Owns: the held pairs, the messages to the gateways and the bus.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "actors/election/election.hpp"
#include "actors/replicator/replicator.hpp"
#include "sim/cluster.hpp"

namespace raftbus::testing {

class Stage : private sim::Tamper {
public:
    using Pair = std::pair<Address, Address>;

    // Has nodes 1 to `nodes`. `told` gets a line for every message that is delivered.
    Stage(std::size_t nodes, RaftOptions options, std::function<void(std::string)> told = {});

    // ---- what a script may do

    // Fires the node's election timer at once.
    void election_timeout(NodeId node);
    // Fires the replicator's heartbeat timer.
    void tick(NodeId node);
    void pass(Duration time) { cluster_.run(time); }
    // Delivers the oldest message of this pair; CHECKs that there is one.
    void deliver(Address from, Address to);
    // The same, but the message also stays under way.
    void duplicate(Address from, Address to);
    void drop(Address from, Address to);
    bool under_way(Address from, Address to);
    // Holds back the pair's messages until release().
    void hold(Address from, Address to);
    void release(Address from, Address to);
    // Drops the messages between the two nodes until heal(), and those under way.
    void cut(NodeId a, NodeId b);
    void heal() { cluster_.heal(); }
    // Delivers all messages that are not held, until none is left; with `node`, only those inside
    // that node.
    void settle(NodeId node = {});
    // The machine loses power. All data that was not synced is lost, and so are the messages under
    // way to the node and inside it. Those that it sent to other nodes still arrive.
    void crash(NodeId node);
    void restart(NodeId node);
    bool alive(NodeId node) const { return cluster_.node(node).alive(); }
    // Sends the SET of a client of node `at` to the leader.
    void propose(NodeId at, NodeId leader, const std::string& key);
    // Any message, as if `from` had sent it.
    void send(Address from, Address to, const AnyMessage& message);

    // ---- what can be seen

    NodeView view(NodeId node);
    // "n1 leader term=2 vote=n1 fence=2 open=2 log=[1/1 2/2] commit=1 durable=2"
    std::string show(NodeId node);
    // The messages of this type to the node's gateway and bus since the last call.
    template <class M>
    std::vector<M> take_from_gateway(NodeId node) {
        std::vector<M> found;
        std::erase_if(answers_[node], [&](const AnyMessage& message) {
            if (auto* m = message.get_if<M>()) return found.push_back(*m), true;
            return false;
        });
        return found;
    }
    const RaftOptions& options() const { return options_; }

private:
    // Tamper: only listens.
    bool on_send(sim::SimNode& node, Envelope& envelope, AnyMessage& message) override;
    bool on_receive(sim::SimNode& node, Envelope& envelope, AnyMessage& message) override;

    bool quiet(Address from, Address to) const;
    void settle_quietly();
    void fire(NodeId node, ActorName actor, TimerId timer);
    sim::Mail::PipeNumber pipe(Address from, Address to);
    sim::Mail::PipeNumber pipe_in_use(Address from, Address to);

    const RaftOptions options_;
    const std::function<void(std::string)> told_;
    sim::Cluster cluster_;
    std::set<Pair> held_;
    std::set<Pair> named_;  // were held at some time
    std::map<NodeId, std::vector<AnyMessage>> answers_;
    std::map<NodeId, HardState> stored_;
    std::uint64_t proposals_ = 0;
};

// Options for `nodes` nodes with the defaults that transcripts rely on.
RaftOptions stage_options(std::size_t nodes);

inline Address election(std::uint32_t n) {
    return {NodeId(n), ActorName::election};
}
inline Address replicator(std::uint32_t n) {
    return {NodeId(n), ActorName::replicator};
}
inline Address storage(std::uint32_t n) {
    return {NodeId(n), ActorName::storage};
}
inline Address gateway(std::uint32_t n) {
    return {NodeId(n), ActorName::gateway};
}
inline Address bus(std::uint32_t n) {
    return {NodeId(n), ActorName::bus};
}

}  // namespace raftbus::testing
