// SPDX-License-Identifier: MPL-2.0
// first_start: the identity of a member whose data directory is new, from etcd's --initial-… flags.
// Errors throw Failure.
#pragma once

#include <spdlog/logger.h>

#include "bus/peers/dialer.hpp"
#include "etcd/member/member_settings.hpp"
#include "etcd/member/peer_survey.hpp"
#include "storage/log/identity.hpp"

namespace raftbus::etcd::member {

using UrlsByName = std::map<std::string, std::vector<etcd::Url>>;

// Returns no member if --initial-cluster is faulty, which is an error only at the first start.
UrlsByName initial_members_if_valid(const EtcdMemberSettings& settings);

// In both functions, `own_disk` is the id of the directory if an earlier first start has left one
// that never took part in a cluster, and otherwise 0.

// Returns the identity in a new cluster, once no reachable member can have data. If the cluster has
// formed already, this member enters it, or is refused because it has lost its data.
Identity founding_identity(const EtcdMemberSettings& settings, const PeerAccess& access,
                           std::uint64_t own_disk, spdlog::logger& log);

// Asks the other members for the cluster, to which MemberAdd has added this member's peer URL. It
// keeps asking for some seconds.
Identity joining_identity(const EtcdMemberSettings& settings, PeerDialer& dialer,
                          std::uint64_t own_disk, spdlog::logger& log);

}  // namespace raftbus::etcd::member
