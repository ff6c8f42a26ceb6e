// SPDX-License-Identifier: MPL-2.0
// evidence: what the nodes of a cluster say of the present, and have in their journals. A value.
//
// Must not know: what explains what.
#pragma once

#include "observe/health/look.hpp"

namespace raftbus::observe {

struct Evidence : Journals {
    Look before, now;  // a moment apart

    // Null if it is not a member.
    const NodeLook* look_of(NodeId node) const;
    // 0 if no node says that it leads.
    NodeId leader() const;
    std::vector<NodeId> voters() const;
};

inline NodeId id_of(const blocking::NodeView& view) {
    return NodeId(static_cast<NodeId::rep>(view.node));
}

}  // namespace raftbus::observe
