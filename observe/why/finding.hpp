// SPDX-License-Identifier: MPL-2.0
// finding: one thing that is wrong with a cluster, or that went wrong recently.
#pragma once

#include <optional>
#include <string>

#include "base/types.hpp"

namespace raftbus::observe {

// A problem that has ended is reported for this long.
inline constexpr std::chrono::minutes kRecent(5);

// What a busy cluster shows for a moment is a fault only if it lasts this long.
inline constexpr Duration kLasting = std::chrono::milliseconds(1400);

// The cluster is healthy unless a problem of the kind `cluster` persists.
enum class Concern : std::uint8_t { cluster, security, application };

struct Finding {
    std::string_view kind;   // "slow-disk"; findings.md lists the kinds.
    std::uint64_t node = 0;  // 0: the whole cluster
    // These are sentences, with commands between backticks. `text` has the problem, its cause and
    // the client behind it, and `advice` has the next step.
    std::string text;
    std::string advice;
    std::string label = {};            // A shorter form of `text` for a table, or empty.
    std::optional<Duration> ago = {};  // When the problem was last seen; nullopt if it persists.
    Concern concern = Concern::cluster;

    bool impairs() const { return concern == Concern::cluster; }
};

inline constexpr std::string_view kSlowDiskAdvice =
    "Check what else uses the disk: `iostat -x 1`. Writes wait for this disk only if the quorum "
    "needs the node.";

}  // namespace raftbus::observe
