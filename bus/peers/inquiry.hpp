// SPDX-License-Identifier: MPL-2.0
// inquiry: asks a node's peer port for its cluster, on behalf of a node that is about to join.
#pragma once

#include <string>

#include "bus/peers/tunnels.hpp"
#include "messages/endpoint.hpp"
#include "messages/raft/membership.hpp"

namespace raftbus {

struct ClusterDescription {
    std::string name;
    Configuration configuration;  // It is in force at the node that was asked.
};

// Blocks for up to `patience` at each address of the host. `tunnels` is null for a plain peer port.
// The error gives only the reason.
Result<ClusterDescription> inquire_at(const Endpoint& peer, PeerTunnels* tunnels,
                                      Duration patience);

}  // namespace raftbus
