// SPDX-License-Identifier: MPL-2.0
// refusal_text: what operators read when one node refuses another: the cause and the next step.
//
// Must not know: why a peer is refused (messages/peers/admission.hpp), how often it is logged.
#pragma once

#include <string>
#include <string_view>

#include "bus/peers/peer_advice.hpp"
#include "messages/peers/preamble.hpp"

namespace raftbus {

// Returns "refuses this node: ", followed by the cause and the next step.
std::string refusal_reason(const PeerRefusal& refusal, NodeId self, std::string_view cluster,
                           const Versions& own, const PeerAdvice& advice = {});
// For the log of the node that refuses, whose cluster speaks the version `spoken`.
std::string tell_refusing(RefusalCause cause, const Preamble& sender, NodeId self,
                          const Versions& own, std::uint32_t spoken, const PeerAdvice& advice = {});

}  // namespace raftbus
