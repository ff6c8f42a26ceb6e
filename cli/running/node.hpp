// SPDX-License-Identifier: MPL-2.0
// node: what the commands node and etcd share.
#pragma once

#include "node/node_process.hpp"

namespace raftbus::cli {

// Calls `run`, and turns the errors of the disk into a Failure with advice for this data directory.
Exit with_disk_advice(const std::string& data, const std::function<Exit()>& run);

}  // namespace raftbus::cli
