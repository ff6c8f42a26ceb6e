// SPDX-License-Identifier: MPL-2.0
// cluster: nodes, the network between them, and time: everything that a scene needs.
// `cluster.crash(2); cluster.cut(1, 3); cluster.run(2s);`
//
// Owns: nodes, mail, network, rules, the clients' side of the nodes' sockets. Must not know: which
// faults make sense, what clients want.
//
// The same options make the same run. A rule that is broken ends it: RuleBroken.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <vector>

#include "sim/checkers/cluster_rules.hpp"
#include "sim/checkers/read_rules.hpp"
#include "sim/checkers/reply_rules.hpp"
#include "sim/network/network.hpp"
#include "sim/network/peering.hpp"
#include "sim/node_rules.hpp"
#include "sim/sim_node.hpp"

namespace raftbus::sim {

class RuleBroken : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};

struct ClusterOptions {
    std::size_t nodes = 3;   // the first members, all of them voters
    std::size_t spares = 0;  // more machines, for nodes that join
    std::uint64_t seed = 1;
    NodeOptions node;  // the members are filled in
    Pace pace;
    Weather weather;
    std::vector<std::uint32_t> priorities;  // of the nodes as leaders; left out: 0
    bool by_hand = false;                   // messages and timers wait for the caller
    // Nodes hear which versions their peers speak, and so come to speak the newest, not the oldest.
    bool versions_told = false;
    bool identities = false;  // disks have ids, and the cluster gets one
    bool step_rules = true;   // false: the rules that are checked after each step end no run
    Observer* observer = nullptr;
    Tamper* tamper = nullptr;
};

// Hears what nodes answer their clients.
class ClientEvents {
public:
    // A frame came out of a node's client socket.
    virtual void on_reply(const ClientFrame& frame) = 0;
    enum class Heard { taken, full, gone };
    // A message of a stream. Unless it is taken, it was not sent.
    virtual Heard on_stream(const StreamFrame& frame) = 0;

protected:
    ~ClientEvents() = default;
};

class Cluster final : private World, private NetworkEvents {
public:
    using Nodes = std::vector<std::uint32_t>;

    // All nodes are down at first.
    explicit Cluster(ClusterOptions options);

    // ---- time

    Moment now() const { return schedule_.now(); }
    void run(Duration time);
    // Runs until it holds; false if it does not within the limit.
    bool run_until(const std::function<bool()>& holds, Duration limit);
    void after(Duration wait, std::function<void()> action) {
        schedule_.add(now() + wait, std::move(action));
    }
    Schedule& events() { return schedule_; }

    // ---- nodes

    void start();  // all that were born
    void start(std::uint32_t node);
    // It was among the first members, or has joined.
    bool born(std::uint32_t node) const { return born_.at(node - 1); }
    // A spare machine's first start, with an empty disk. It knows the members as the leader does,
    // as a node would that has asked to be added; nothing happens while nobody leads.
    void join(std::uint32_t node);
    // Empties a node that is down, as if its damaged data had been moved away: its term is `term`,
    // and it does not vote before its log reaches `rejoin_at`. `disk`: the directory's new id, if
    // directories have ids; 0: any.
    void empty(std::uint32_t node, Term term, LogIndex rejoin_at, std::uint64_t disk = 0);
    // Gives a node that is down an empty disk. The other nodes are not told.
    void lose_disk(std::uint32_t node);
    // The node, which is down, becomes the only voter, as with `raftbus recover`.
    void recover(std::uint32_t survivor);
    // A node that is down never comes back.
    void retire(std::uint32_t node);
    // For nodes that are down: from their next start on they have other addresses, and say so.
    // `place` names an address that no node has had.
    void move(std::uint32_t node, std::uint64_t place);
    void swap_places(std::uint32_t a, std::uint32_t b);
    const Places& places() const { return peering_.places(); }
    // As the leader knows it; nullopt while there is no leader.
    std::optional<Configuration> configuration() const;
    // One of its members that runs; nullopt while there is no leader.
    std::optional<NodeId> some_member(Random& random) const;
    // Draws a node that was born. With `prefer_member`, some_member() is tried first.
    NodeId some_node(Random& random, bool prefer_member = false) const;
    // Nodes are known by their data directories, too.
    bool identities() const { return options_.identities; }
    // The machine loses power.
    void crash(std::uint32_t node, Crash what = Crash::keep_nothing);
    // Only the process dies.
    void kill(std::uint32_t node);
    // Asks the process for an orderly stop; it is down some time later.
    void stop(std::uint32_t node);
    void pause(std::uint32_t node) { this->node(node).pause(); }
    void resume(std::uint32_t node) { this->node(node).resume(); }
    SimNode& node(std::uint32_t node) { return *nodes_.at(node - 1); }
    SimNode& node(NodeId node) { return this->node(node.value); }
    const SimNode& node(std::uint32_t node) const { return *nodes_.at(node - 1); }
    const SimNode& node(NodeId node) const { return this->node(node.value); }
    std::size_t size() const { return nodes_.size(); }
    // The node that leads the newest term; nullopt if no node leads.
    std::optional<NodeId> leader() const;

    // From now on no read of a disk stalls.
    // Changes to these options take effect at the node's next start.
    NodeOptions& options_of(std::uint32_t node) { return node_options_.at(node - 1); }
    void end_read_stalls() { options_.pace.read_stall_max = {}; }

    // ---- network

    void cut(std::uint32_t a, std::uint32_t b, Network::Cut how = Network::Cut::loses);
    void cut_one_way(std::uint32_t from, std::uint32_t to, Network::Cut how = Network::Cut::loses);
    // Cuts every link between the two groups.
    void part(const Nodes& some, const Nodes& others, Network::Cut how = Network::Cut::loses);
    // Heals every link between the two groups.
    void reunite(const Nodes& some, const Nodes& others);
    void heal(std::uint32_t a, std::uint32_t b);
    void heal();  // all links
    Network& network() { return network_; }
    const Network& network() const { return network_; }

    // ---- clients

    // Hands the node's gateway a frame, as the client socket would. Lost if the node is not alive.
    void request(NodeId node, ClientFrame frame);
    void listen(ClientEvents* listener) { listener_ = listener; }

    // ---- by hand

    // Sends a message as if `from` had.
    void send(Address from, Address to, const AnyMessage& message);
    // Sends the request to the leader, which must exist, as if from the leader's own gateway.
    void change_members(const ChangeMembers& request);
    // Makes the node start an election.
    void campaign(NodeId node) { tell_actors(node, Campaign{}, {ActorName::election}); }
    Mail& letters() { return mail_; }

    // ---- observations

    ClusterRules& rules() { return rules_; }
    const ClusterRules& rules() const { return rules_; }
    // Of everything that was delivered so far; equal for equal runs.
    std::uint64_t hash() const { return hash_; }
    std::uint64_t messages() const { return messages_; }
    const ClusterOptions& options() const { return options_; }
    // Passes the description of an event to the observer.
    void report(const std::string& event) const;
    // Every message that is handed to an actor, before it takes it.
    std::function<void(const Delivery&)> on_delivery;
    // Gets each batch once, when a leader has committed it and before any node applies it.
    std::function<void(const Batch&)> on_commit;

private:
    // World
    Schedule& schedule() override { return schedule_; }
    Mail& mail() override { return mail_; }
    const Pace& pace() const override { return options_.pace; }
    Observer* observer() override { return options_.observer; }
    Tamper* tamper() override { return options_.tamper; }
    bool runs_by_itself() const override { return !options_.by_hand; }
    void post(SimNode& from, const Envelope& envelope, const AnyMessage& message,
              Moment sent) override;
    void delivered(SimNode& node, const Opened& letter) override;
    void stepped(SimNode& node, ActorName actor) override;
    void on_starting(SimNode& node) override;
    void on_up(SimNode& node) override;
    void on_down(SimNode& node) override;
    // NetworkEvents
    void on_peer_up(NodeId at, NodeId peer) override;
    void on_peer_lost(NodeId at, NodeId peer) override;
    void on_link_broken(NodeId from, NodeId to) override;
    void on_released(NodeId to, std::uint64_t parcel, Moment due) override;

    void post_inside(SimNode& node, Mail::PipeNumber pipe, Letter letter);
    void post_between(const Envelope& envelope, const AnyMessage& message, Mail::PipeNumber pipe,
                      Letter letter);
    void stop_when_idle(SimNode& node, Moment at);
    void follow(NodeId node, const Reconfigured& reconfigured);
    bool admitted(NodeId from, NodeId to);
    void refuse(NodeId from, NodeId to, RefusalCause cause);
    void moved(std::uint32_t node);
    void tell_later(NodeId from, NodeId to, const AnyMessage& told);
    void hear(SimNode& node, const AnyMessage& message);
    void hear_streams(NodeId node, const StreamReplies& replies);
    void tell_actors(NodeId node, const AnyMessage& message,
                     std::initializer_list<ActorName> actors);
    void check_raft_step(SimNode& node);
    void demand(Broken broken);

    ClusterOptions options_;
    Schedule schedule_;
    Random random_;
    Mail mail_;
    Network network_;
    ClusterRules rules_;
    ReplyRules reply_rules_;
    ReadRules read_rules_;
    NodeRules node_rules_;
    std::vector<NodeOptions> node_options_;  // by node
    std::vector<std::unique_ptr<SimNode>> nodes_;
    std::vector<bool> born_;  // by node
    Peering peering_;
    std::map<std::uint64_t, std::pair<Mail::PipeNumber, Letter>> parcels_;  // held by cuts
    std::set<NodeId> stopping_;
    std::vector<std::uint64_t> sent_by_bus_;  // by node
    ClientEvents* listener_ = nullptr;
    std::uint64_t hash_ = 0;
    std::uint64_t messages_ = 0;
};

}  // namespace raftbus::sim
