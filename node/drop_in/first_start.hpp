// SPDX-License-Identifier: MPL-2.0
// first_start: the identity of a member whose data directory is new, from etcd's --initial-… flags.
// Errors throw Failure.
#pragma once

#include <spdlog/logger.h>

#include "bus/peers/tunnels.hpp"
#include "node/drop_in/member_settings.hpp"
#include "storage/log/identity.hpp"

namespace raftbus::cli::drop_in {

// Numbers the members from 1 in the order of their names, so that all members agree on the ids.
Identity founding_identity(const EtcdMemberSettings& settings);

// Asks the other members for the cluster, to which MemberAdd has added this member's peer URL. It
// keeps asking for some seconds. `tunnels` is null without peer TLS.
Identity joining_identity(const EtcdMemberSettings& settings, PeerTunnels* tunnels,
                          spdlog::logger& log);

}  // namespace raftbus::cli::drop_in
