// SPDX-License-Identifier: MPL-2.0
// damaged_member: the advice for a member of `raftbus etcd` whose data is damaged.
//
// The storage layer advises `raftbus repair`, which needs a client port that such members lack.
#pragma once

#include <string>

namespace raftbus::etcd::member {

// The node's files are in this subdirectory of etcd's --data-dir.
inline constexpr const char* kNodeSubdirectory = "raftbus";

std::string damaged_member_advice();

// Returns true for the --data-dir of a member, and false for a node's own directory.
bool is_member_directory(const std::string& directory);

// Reads all of the node's directory, and throws Failure{refused} if its keys are damaged.
void refuse_damaged_member(const std::string& node_directory);

}  // namespace raftbus::etcd::member
