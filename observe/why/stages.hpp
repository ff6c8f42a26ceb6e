// SPDX-License-Identifier: MPL-2.0
// stages: how long each stage of a request's way has delayed requests in some period. Pure.
//
// Owns: the division of a slow request's time (findings.md). The stages are measured separately,
// so a delay that one of them causes in another is subtracted there.
#pragma once

#include <optional>
#include <set>
#include <vector>

#include "observe/health/look.hpp"
#include "observe/why/finding.hpp"

namespace raftbus::observe {

struct StageDelay {
    enum class Stage : std::uint8_t { cpu, apply, disk, link };

    Stage stage = Stage::cpu;
    std::uint64_t node = 0;  // The stage `link` connects this node to the leader.
    Duration delay{};        // The stage adds about this time to a request that passes it.
    bool is_slow = false;    // The stage is faulty, even if no client notices.
    Finding finding;         // It states what was measured.

    bool is_same_stage(const StageDelay& other) const {
        return stage == other.stage && node == other.node;
    }
};

// Measures the stages of the nodes that have counters in both looks. The links to the nodes in
// `cut_off` are left out.
std::vector<StageDelay> stage_delays(const Look& before, const Look& after,
                                     const std::set<std::uint64_t>& cut_off);

// Returns the stage that takes most of the time of the slow requests. Returns nullopt if they spend
// most of it in none of these stages.
std::optional<StageDelay> slowest_stage(const Look& before, const Look& after,
                                        const std::set<std::uint64_t>& cut_off);

}  // namespace raftbus::observe
