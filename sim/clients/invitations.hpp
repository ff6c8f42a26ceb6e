// SPDX-License-Identifier: MPL-2.0
// invitations: an admin that invites each node that joins in the place of another member, and hosts
// that compete for the invitations. The invited nodes' own gateways do the rest.
//
// Rules: an invitation admits at most one key, and never after its revocation was acknowledged. It
// removes only the member that it names, and only once the invited node has been a voter.
#pragma once

#include <map>
#include <set>

#include "base/random.hpp"
#include "base/value.hpp"
#include "sim/cluster.hpp"

namespace raftbus::sim {

class InvitationClients {
public:
    InvitationClients(Cluster& cluster, std::uint64_t seed) : cluster_(cluster), random_(seed) {}

    static constexpr std::string_view kRoute = "invitations";

    void start() { tick(); }
    void stop() { stopped_ = true; }
    // Throws RuleBroken.
    void on_reply(const Value& reply);

private:
    struct Invitation {
        NodeId replaces;
        std::string key;
        std::uint64_t attempts = 0;
        bool redeemed = false;
        bool revoked = false;
    };
    struct Asked {
        NodeId node;
        bool revokes = false;
        bool after_revocation = false;
    };

    void tick();
    void take_step(NodeId node, const Configuration& now);
    void send(const std::string& key, Value::Map request);
    void check_removals();

    Cluster& cluster_;
    Random random_;
    std::map<NodeId, Invitation> invitations_;
    std::vector<Asked> asked_;  // The position is the request's id.
    std::size_t followed_ = 0;  // The number of committed batches that were checked.
    Configuration committed_;   // The last configuration among them.
    std::set<NodeId> have_voted_;
    std::uint64_t keys_made_ = std::uint64_t{1} << 32;  // KeyClients has the lower numbers.
    bool stopped_ = false;
};

}  // namespace raftbus::sim
