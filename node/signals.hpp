// SPDX-License-Identifier: MPL-2.0
// signals: what signals do to a node's process.
#pragma once

#include "node/instance.hpp"

namespace raftbus::node {

// From now on no terminal that closes, and no reload, ends the process.
void survive_signals();

// While it lives, signals stop the node, dump its recorder, or reload its configuration. One at a
// time.
class NodeSignals {
public:
    explicit NodeSignals(NodeInstance& node);
    NodeSignals(NodeSignals&&) = delete;
    ~NodeSignals();
};

}  // namespace raftbus::node
