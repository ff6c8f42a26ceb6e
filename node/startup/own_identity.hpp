// SPDX-License-Identifier: MPL-2.0
// own_identity: which node of which cluster a data directory belongs to.
#pragma once

#include <spdlog/logger.h>

#include "bus/config.hpp"
#include "node/config/options.hpp"
#include "storage/log/identity.hpp"

namespace raftbus::node {

// Returns the directory's identity. A first start writes one, for which it may join a cluster.
// Throws Failure{refused} if the identity contradicts the settings.
Identity establish_identity(Disk& disk, const NodeSettings& settings,
                            const std::optional<KeyOptions>& keys, spdlog::logger& log);

}  // namespace raftbus::node
