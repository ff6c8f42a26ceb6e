// SPDX-License-Identifier: MPL-2.0
// switch_from_etcd: the first start on etcd's data. The member converts the data, and asks the
// other members until it knows the state with which the cluster begins (node/takeover/design.md).
#pragma once

#include <spdlog/logger.h>

#include "node/drop_in/peer_survey.hpp"
#include "node/member_settings.hpp"
#include "node/options.hpp"
#include "node/takeover/etcd_directory.hpp"

namespace raftbus::cli::drop_in {

// Creates the node's directory, and fences etcd. The function waits for as long as a missing member
// may have newer data. Throws Failure, and then etcd can still start on the directory.
void switch_from_etcd(const EtcdDirectory& directory, const NodeSettings& settings,
                      const PeerAccess& access, spdlog::logger& log);

}  // namespace raftbus::cli::drop_in
