// SPDX-License-Identifier: MPL-2.0
// data_watch: notices that a running node's data directory was deleted, emptied or replaced.
//
// Writes to deleted files still succeed, so the node would otherwise acknowledge entries that no
// restart can find.
#pragma once

#include <functional>
#include <string>
#include <thread>

namespace raftbus::node {

// Checks the directory once a second until the thread is destroyed. After three consecutive checks
// have failed, the thread calls `lost` with the reason, and ends.
std::jthread watch_data_directory(const std::string& path,
                                  std::function<void(const std::string& reason)> lost);

}  // namespace raftbus::node
