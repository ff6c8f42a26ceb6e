// SPDX-License-Identifier: MPL-2.0
// hunt: plays seeds until a planted bug shows.
//
// Owns: how long it takes, and the report. Must not know: which bugs there are.
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "sim/simulation.hpp"
#include "tests/planted/bug.hpp"

namespace raftbus::planted {

struct Catch {
    std::uint64_t seed = 0;  // that shows the bug
    Duration virtual_time{};
    std::chrono::duration<double> wall_time{};
    sim::RunResult result;  // of that seed
};

// Plays the seed `known` first (0: none), which has shown the bug before, then seeds from 1 on.
// nullopt if none up to seeds_max shows the bug. A history that is too hard to judge shows nothing.
std::optional<Catch> hunt(const Bug& bug, std::uint64_t known);

// Plays the seed with the bug's options, and without the bug. nullopt if it passes, or else what
// failed.
std::optional<std::string> control(const Bug& bug, std::uint64_t seed);

// A row of the table in tests/planted/results.tsv.
std::string row_of(const Bug& bug, const Catch& caught);

}  // namespace raftbus::planted
