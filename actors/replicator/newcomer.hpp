// SPDX-License-Identifier: MPL-2.0
// newcomer: whether a node with an empty log may help to form a cluster. A value.
//
// The node cannot tell a first start from the loss of its disk. So it does not vote until it has
// heard all its peers, or has waited for some time. If one of them belongs to a cluster already, or
// refuses this node's data directory, the node does not form another one.
// Must not know: votes.
#pragma once

#include <set>

#include "messages/fields.hpp"
#include "messages/types.hpp"

namespace raftbus {

class Newcomer {
public:
    // For how many election timeouts it waits for silent peers: longer than nodes need that are
    // started together.
    static constexpr int kPatience = 5;

    // `peers`: how many there are. `until`: when it no longer waits for silent ones.
    Newcomer(std::size_t peers, Moment until) : peers_(peers), until_(until) {}

    // `cluster`: the id of the peer's cluster; 0: it has none yet.
    void heard(NodeId peer, std::uint64_t cluster) {
        heard_.insert(peer);
        if (cluster) met_cluster_ = true;
    }
    void kept_out() { kept_out_ = true; }

    // A member has refused this node, because it knows another data directory of it.
    bool is_kept_out() const { return kept_out_; }
    bool may_form(Moment now) const {
        return !met_cluster_ && !kept_out_ && (heard_.size() >= peers_ || now >= until_);
    }

private:
    std::size_t peers_;
    Moment until_;
    std::set<NodeId> heard_;
    bool met_cluster_ = false;
    bool kept_out_ = false;
    RAFTBUS_STATE(peers_, until_, heard_, met_cluster_, kept_out_);
};

}  // namespace raftbus
