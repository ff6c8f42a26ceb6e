// SPDX-License-Identifier: MPL-2.0
// switch_from_etcd: the first start on etcd's data. The member converts the data, and asks the
// other members until it knows the state with which the cluster begins (etcd/switch/design.md).
#pragma once

#include <spdlog/logger.h>

#include "etcd/member/member_settings.hpp"
#include "etcd/member/peer_survey.hpp"
#include "etcd/switch/etcd_directory.hpp"
#include "node/config/options.hpp"

namespace raftbus::etcd::member {

// Creates the node's directory and the guard file. The function waits for as long as a missing
// member may have newer data. Throws Failure, and then etcd can still start on the directory.
void switch_from_etcd(const takeover::EtcdDirectory& directory, const node::NodeSettings& settings,
                      const EtcdMemberSettings& own_settings, const PeerAccess& access,
                      spdlog::logger& log);

}  // namespace raftbus::etcd::member
