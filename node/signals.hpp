// SPDX-License-Identifier: MPL-2.0
// signals: what signals do to a node's process.
#pragma once

#include "node/etcd_port.hpp"
#include "node/inspector.hpp"

namespace raftbus::cli {

// From now on no terminal that closes, and no reload, ends the process.
void survive_signals();

// While it lives, signals stop the node, dump its recorder, or reload its configuration. One at a
// time.
class NodeSignals {
public:
    NodeSignals(Node& node, Inspector& inspector, EtcdPort& etcd_port);
    NodeSignals(NodeSignals&&) = delete;
    ~NodeSignals();

    // A stop signal first drains the etcd port, which then calls this function. Any thread may.
    static void stop_node();
};

}  // namespace raftbus::cli
