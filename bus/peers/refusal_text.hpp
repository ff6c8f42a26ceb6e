// SPDX-License-Identifier: MPL-2.0
// refusal_text: what operators read when one node refuses another: the cause and the next step.
//
// Must not know: why a peer is refused (messages/peers/admission.hpp), how often it is logged.
#pragma once

#include <string>
#include <string_view>

#include "bus/peers/link_options.hpp"
#include "messages/peers/preamble.hpp"

namespace raftbus {

// Returns "refuses this node: ", followed by the cause and the next step.
std::string refusal_reason(const PeerRefusal& refusal, NodeId self, std::string_view cluster,
                           const Versions& own, Terms terms = Terms::node);
// For the log of the node that was refused: the peer, its address and that reason.
std::string tell_refused(const PeerRefusal& refusal, NodeId self, std::string_view cluster,
                         NodeId peer, std::string_view endpoint, const Versions& own,
                         Terms terms = Terms::node);
// For the log of the node that refuses, whose cluster speaks the version `spoken`.
std::string tell_refusing(RefusalCause cause, const Preamble& sender, NodeId self,
                          const Versions& own, std::uint32_t spoken, Terms terms = Terms::node);

}  // namespace raftbus
