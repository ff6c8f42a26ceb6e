// SPDX-License-Identifier: MPL-2.0
// versions: which versions of the messages between nodes, and of the log's content, a node knows.
// Pure. Must not know: what a version means.
//
// A node knows a range. Two nodes work together if their ranges overlap. The cluster speaks one
// version, which is stored in the configuration: all members know it, and it never decreases.
// Whatever needs a newer one waits until all members know that (docs/operations/upgrade.md).
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>

#include "base/fields.hpp"

namespace raftbus {

struct Versions {
    std::uint32_t oldest = 1;
    std::uint32_t newest = 1;
    bool operator==(const Versions&) const = default;
    bool overlaps(const Versions& other) const {
        return std::max(oldest, other.oldest) <= std::min(newest, other.newest);
    }
    RAFTBUS_STATE(oldest, newest);
};

// A release supports its own cluster version and the previous one. `oldest` is the floor: a leader
// raises an older configuration to it at once, and gateways hold writes until that is committed.
// Stored data may have any older version (storage/old/old_rules.hpp).
inline constexpr Versions kVersions{15, 16};
// A node that supports this version understands the sign of life of bus/peers/slow_arrivals.hpp.
inline constexpr std::uint32_t kKnowsSignsOfLife = 16;
// From this version on, a configuration can name the predecessors of its cluster.
inline constexpr std::uint32_t kKnowsPredecessors = 16;
// A node that supports this version reports the use of previous keys.
inline constexpr std::uint32_t kKnowsPreviousUses = 16;
// From this version on, the keyring can invite nodes and restore users.
inline constexpr std::uint32_t kKnowsInvitations = 16;
// From this version on, each node serves frozen views.
inline constexpr std::uint32_t kKnowsViews = 16;

// "1", or "1..2".
inline std::string to_text(const Versions& versions) {
    const std::string newest = std::to_string(versions.newest);
    return versions.oldest == versions.newest ? newest
                                              : std::to_string(versions.oldest) + ".." + newest;
}

}  // namespace raftbus
