// SPDX-License-Identifier: MPL-2.0
// version_raise: when the cluster begins to speak a newer version. Pure. Must not know: logs, what
// a version means.
#pragma once

#include <map>
#include <optional>

#include "messages/raft/membership.hpp"
#include "messages/raft/versions.hpp"

namespace raftbus {

// `now` with the newest version that all members know; nullopt if that is not newer, or if a member
// was not heard yet. Never an older version: the log may hold entries of the newer one. `speaks`:
// what the other members know, as far as they were heard.
std::optional<Configuration> raised_version(const Configuration& now, NodeId self,
                                            const Versions& own,
                                            const std::map<NodeId, Versions>& speaks);

}  // namespace raftbus
