// SPDX-License-Identifier: MPL-2.0
#include "observe/why/evidence.hpp"

#include <algorithm>

namespace raftbus::observe {

const NodeLook* Evidence::look_of(NodeId node) const {
    const auto found = std::ranges::find(now.nodes, node, id_of);
    return found == now.nodes.end() ? nullptr : &*found;
}

NodeId Evidence::leader() const {
    return now.leader() ? id_of(*now.leader()) : NodeId();
}

std::vector<NodeId> Evidence::voters() const {
    std::vector<NodeId> voters;
    for (const NodeLook& node : now.nodes)
        if (node.kind == "voter") voters.push_back(id_of(node));
    return voters;
}

}  // namespace raftbus::observe
