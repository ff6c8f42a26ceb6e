// SPDX-License-Identifier: MPL-2.0
// settings: what `raftbus sim` is asked to do.
//
// Owns: what the verb's options mean for a run. Must not know: how a run is played.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "base/program/options.hpp"
#include "cli/sim/verb.hpp"
#include "sim/faults/plan.hpp"

namespace raftbus::cli {

// Both ends are played.
struct SeedRange {
    std::uint64_t first = 1;
    std::uint64_t last = 1;
    bool operator==(const SeedRange&) const = default;
};

enum class TraceView { lines, diagram };

struct SimSettings {
    sim::RunOptions run;
    std::optional<SeedRange> seeds;  // nullopt: only run.seed
    unsigned jobs = 1;
    bool stop_on_failure = false;
    bool interactive = false;
    bool verbose = false;
    bool trace = false;  // show all messages of the run
    bool shrink = true;  // look for a smaller run if one fails
    TraceView view = TraceView::lines;
    double speed = 0;  // virtual seconds per second; 0: as fast as possible
};

// Calls `draw_seed` if no seed is given. `watched`: a person watches the run, so it is paced.
// Throws Failure{refused}.
SimSettings sim_settings(const Options& options, const std::function<std::uint64_t()>& draw_seed,
                         bool watched);

// `machine` is the program's, or null. Throws Failure{refused}.
sim::MachineAloneOptions machine_alone_options(const Options& options, const MachineType* machine);

// From "crash,power" or "none". Throws Failure{refused} with a suggestion; `where` names the
// option.
sim::Faults faults_from(std::string_view list, std::string_view where);

}  // namespace raftbus::cli
