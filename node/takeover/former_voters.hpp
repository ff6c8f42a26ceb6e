// SPDX-License-Identifier: MPL-2.0
// former_voters: the voters of etcd that an older release has converted into learners, because it
// believed the list of members in etcd's database.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace raftbus::cli {

struct EtcdDirectory;

// Finds these nodes, and records them in the node's directory. Call it before the directory is
// fenced. Returns no node for a directory of any other origin, or one that is fenced already.
std::vector<std::uint32_t> record_former_voters(const EtcdDirectory& directory);

// Returns the recorded nodes, whatever their roles are now.
std::vector<std::uint32_t> recorded_former_voters(const std::string& node_directory);

// Returns the warning for such a node that is still a learner.
std::string former_voter_warning(std::uint32_t node);

}  // namespace raftbus::cli
