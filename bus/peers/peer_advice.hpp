// SPDX-License-Identifier: MPL-2.0
// peer_advice: the parts of messages about peers that name options and commands. The defaults are
// those of `raftbus node`, and a program with other options replaces them.
#pragma once

#include <string>
#include <string_view>

#include "messages/peers/preamble.hpp"

namespace raftbus {

struct PeerAdvice {
    // Where an operator finds the addresses of the peers.
    std::string_view member_list = "--peers";
    // The trouble of a link whose handshake has failed.
    std::string_view not_a_peer =
        "it does not respond as a raftbus peer: another program uses its address, or only one of "
        "the two nodes runs with --keys";
    // This text follows "refused node N of another cluster".
    std::string_view other_cluster =
        ": its --peers contains this node's address, or its --cluster differs";
    // If it is set, both sides of a refusal give this next step instead of their own.
    std::string (*after_refusal)(RefusalCause cause) = nullptr;
};

}  // namespace raftbus
