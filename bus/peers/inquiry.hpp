// SPDX-License-Identifier: MPL-2.0
// inquiry: asks a node's peer port for its cluster, on behalf of a node that is about to join.
#pragma once

#include <string>
#include <string_view>

#include "base/endpoint.hpp"
#include "bus/peers/dialer.hpp"
#include "messages/auth/key_files.hpp"
#include "messages/raft/membership.hpp"

namespace raftbus {

struct ClusterDescription {
    std::string name;
    Configuration configuration;  // It is in force at the node that was asked.
    std::string key_file = {};    // It is the third frame of the answer to kWelcomeQuestion.
};

// Returns every route to the peer with this endpoint, at each of its URLs. Blocks for up to
// `patience` for each name. The list is not empty, and the error gives only the reason.
Result<std::vector<PeerRoute>> routes_to(const Endpoint& peer, const PeerDialer& dialer,
                                         Duration patience);

// Blocks for up to `patience` on each route to the peer. The error gives only the reason, which is
// `if_silent` if no node answers.
Result<ClusterDescription> inquire_at(const Endpoint& peer, PeerDialer& dialer, Duration patience,
                                      std::string_view if_silent);

// Asks as an invited node, whose own key and the peer's public key are in `key`. Blocks for up to
// `patience` on each address of the peer. The error gives only the reason.
Result<ClusterDescription> ask_for_welcome(const Endpoint& peer, const auth::ClientKey& key,
                                           Duration patience);

}  // namespace raftbus
