// SPDX-License-Identifier: MPL-2.0
// invitation: the first start of an invited node (docs/operations/security.md, "Invitations").
#pragma once

#include <spdlog/logger.h>

#include "node/config/options.hpp"

namespace raftbus::node {

// If the node is invited, redeems the invitation, gives the data directory its identity, and
// creates the node's key file. Throws Failure. After a failure or a crash at any
// point, another call continues.
void accept_invitation(const NodeSettings& settings, spdlog::logger& log);

}  // namespace raftbus::node
