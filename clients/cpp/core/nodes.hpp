// SPDX-License-Identifier: MPL-2.0
// nodes: the links to the nodes of one cluster.
//
// Owns: which nodes there are, and which one is asked next. Must not know: what is asked.
#pragma once

#include <list>
#include <map>
#include <set>

#include "clients/cpp/core/cluster_identity.hpp"
#include "clients/cpp/core/key_rotation.hpp"

namespace raftbus::v1::detail {

// The settings, checked and in ZeroMQ's form.
struct Cluster {
    std::vector<std::string> seeds;
    LinkRules rules;
    bool discover = false;  // also use the members that the nodes name; needs standing links
    // Copies of the settings share these two, so they must stay in one thread.
    std::shared_ptr<ClusterIdentity> identity = std::make_shared<ClusterIdentity>();
    std::shared_ptr<ClientKeyFile> key_file = {};  // Without it, the key never changes.
};

// If a node has not accepted a connection by then, the next one is tried as well.
inline constexpr Duration kNextNodeAfter = 50ms;

// Returns the time that a call needs to outlast a failover: two of the node's longest election
// timeouts, because a vote can be split, and a second. Returns zero if the status lacks them.
Duration failover_wait_of(const Value& status);

// With standing links it prefers the leader, and then the nodes that have not failed. Other links
// are opened as they are needed, in the order of the seeds; it prefers the last one that has
// worked.
class Nodes final : KeyRotation::Owner {
public:
    Nodes(Loop& loop, Cluster cluster);

    // The best link that works, or the one to the endpoint `at` if that works; else null.
    Link* pick(std::string_view at = {}, const std::set<std::string>& avoid = {});
    // As pick(), for a search that began at `since`. After null,
    // call it again at the loop's news, or after kNextNodeAfter.
    Link* search(Moment since);
    // Whether that search has failed at every node. Standing links never give up.
    bool exhausted(Moment since);
    void put_last(const Link& link);
    // Whether the node stays without a leader although another node has one. Only standing links
    // can tell.
    bool is_cut_off(const Link& link) const;
    const Cluster& cluster() const { return cluster_; }
    zmq::context_t& context() const { return *cluster_.rules.context; }
    const std::string& preferred() const { return links_.front().endpoint(); }

    // Returns the greatest failover_wait_of() among the connected nodes.
    Duration failover_wait() const;
    // See ClusterIdentity. Only links that ask for the status notice a change.
    std::uint64_t timeline() const { return identity_.timeline(); }

    // Returns true if a quorum would survive one more crash, without the `lost` nodes (0: an
    // unknown one) and the unreachable ones. Returns false if no node has reported the members.
    bool can_lose_another(const std::vector<std::uint64_t>& lost) const;

    // Returns why the nodes refuse this client, as for a revoked key, once all have been tried.
    std::optional<Failure> refusal(std::string_view at = {}) const;
    // Looks at the key file now, and returns whether its key is new and has not been judged yet.
    bool has_new_key() { return rotation_ && rotation_->has_new_key(); }
    // Whether a node has refused the credential, and the key file already has another one.
    bool expects_new_key(const Failure& refusal);

    // Why no link works: "db1:7238 (connection refused), …". It may block, as Link::trouble().
    Trouble trouble(std::string_view at = {});
    // Returns refusal() if there is one, or else trouble() with Code::unreachable. Without standing
    // links, trouble with keys has Code::unauthorized instead.
    Failure why_none(std::string_view at = {});

private:
    std::set<std::string> endpoints() const override;
    bool is_trusted(const Value& status) const override;
    void use_key(const auth::ClientKey& key) override;

    bool is_served() const;
    bool is_seed(const Link& link) const;
    bool works(const Link& link) const;
    std::list<Link>::iterator place_of(const Link& link);
    void on_status(Link& link);
    void discover(const Value& status);
    void choose_cluster(bool may_wait);
    void follow_successor();
    const Link& link_to(const std::string& seed) const;
    void connect_to(const std::vector<std::string>& endpoints);

    Loop& loop_;
    Cluster cluster_;  // Only its key changes.
    ClusterIdentity& identity_ = *cluster_.identity;
    std::list<Link> links_;  // the best one first
    // By endpoint: how many statuses in a row had no leader, while another node had one.
    std::map<std::string, std::uint64_t> lone_reports_;
    std::optional<KeyRotation> rotation_;
    Timer update_;
    Timer first_choice_;  // It ends the wait for seeds that have not reported their cluster.
};

}  // namespace raftbus::v1::detail
