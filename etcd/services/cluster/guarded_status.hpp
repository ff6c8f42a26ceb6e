// SPDX-License-Identifier: MPL-2.0
// guarded_status: the node's status for the calls that report on the cluster, with etcd's rules on
// who may make those calls.
#pragma once

#include <cstdint>

#include "etcd/translator/exchange.hpp"

namespace raftbus::etcd {

// Who may make a call while the cluster requires a login. Native users keep their own rules.
enum class Audience : std::uint8_t { users, root };

// Passes a STATUS reply to `then`, or ends the call if its client does not belong to the audience.
// The check uses the node's own list of users, so that it works without a quorum.
void with_guarded_status(Exchange& exchange, Audience audience, OnReply then);

}  // namespace raftbus::etcd
