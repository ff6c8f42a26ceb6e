// SPDX-License-Identifier: MPL-2.0
// old_versions: names for the cluster versions at which the rules of storage/old/old_rules.hpp end.
#pragma once

#include "messages/raft/versions.hpp"

namespace raftbus {

inline constexpr std::uint32_t kKnowsLeases = 8;
inline constexpr std::uint32_t kKnowsBounds = 9;
inline constexpr std::uint32_t kKnowsPackedValues = 12;
inline constexpr std::uint32_t kKnowsMachineActions = 13;
inline constexpr std::uint32_t kKnowsAlarms = 14;
inline constexpr std::uint32_t kKnowsCappedDeletions = 14;
inline constexpr std::uint32_t kKnowsSilentWakes = 14;
inline constexpr std::uint32_t kKnowsStrictKeepTtl = 15;

// A leader with these versions appends no configuration for peers that it has not heard, so a
// script about Raft alone has only its own entries in the log.
inline constexpr Versions kWithoutFloor{1, kVersions.newest};

}  // namespace raftbus
