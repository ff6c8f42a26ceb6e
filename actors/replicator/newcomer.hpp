// SPDX-License-Identifier: MPL-2.0
// newcomer: whether a node with an empty log may help to form a cluster. A value.
//
// The node cannot tell a first start from the loss of its disk. So it does not vote until it has
// heard all its peers, or with `found_with_quorum`, until it has waited for some time. If a peer
// belongs to a cluster already, or refuses this node's data directory, the node forms no other one.
// Must not know: votes.
#pragma once

#include <set>
#include <vector>

#include "actors/options.hpp"
#include "base/fields.hpp"
#include "base/types.hpp"

namespace raftbus {

class Newcomer {
public:
    // With `found_with_quorum`, the node waits this many election timeouts for silent peers, which
    // is longer than nodes need that are started together.
    static constexpr int kPatience = 5;

    Newcomer(const RaftOptions& options, NodeId self, Moment now)
        : until_(options.found_with_quorum ? now + kPatience * options.election_timeout_max
                                           : Moment::max()) {
        for (const Member& member : options.members)
            if (member.node != self) silent_.insert(member.node);
    }

    // `cluster`: the id of the peer's cluster; 0: it has none yet.
    void heard(NodeId peer, std::uint64_t cluster) {
        silent_.erase(peer);
        if (cluster) met_cluster_ = true;
    }
    void kept_out() { kept_out_ = true; }

    // A member has refused this node, because it knows another data directory of it.
    bool is_kept_out() const { return kept_out_; }
    bool may_form(Moment now) const {
        return !met_cluster_ && !kept_out_ && (silent_.empty() || now >= until_);
    }
    // Returns the peers whose silence alone keeps the node from voting, however long it lasts.
    std::vector<NodeId> awaited() const {
        if (met_cluster_ || kept_out_ || until_ != Moment::max()) return {};
        return {silent_.begin(), silent_.end()};
    }

private:
    Moment until_;
    std::set<NodeId> silent_;
    bool met_cluster_ = false;
    bool kept_out_ = false;
    RAFTBUS_STATE(until_, silent_, met_cluster_, kept_out_);
};

}  // namespace raftbus
