// SPDX-License-Identifier: MPL-2.0
// summary: the result of a simulated run.
#pragma once

#include <optional>
#include <string>

#include "base/program/failure.hpp"
#include "base/program/output.hpp"
#include "sim/simulation.hpp"

namespace raftbus::cli {

struct SimReport {
    sim::RunOptions asked;
    std::size_t nodes = 0;
    std::size_t clients = 0;
    sim::Faults faults;
    std::size_t strikes = 0;
    sim::RunResult result;
    bool done = false;  // false: interrupted, and result.ending says nothing
    Duration took{};    // virtual
    double wall_s = 0;
};

// Of a run that is over, or was interrupted.
SimReport report_of(sim::Simulation& simulation, double wall_s);

// "passed", "wrong", …, "interrupted"
std::string_view verdict_of(const SimReport& report);
Exit exit_of(sim::Ending ending);
// The graver of two results: wrong before crashed before stuck before undecided.
Exit graver(Exit a, Exit b);

std::string summary_text(const Output& output, const SimReport& report);
Value::Map summary_record(const SimReport& report);

// Virtual seconds per wall-clock second; 0 if no time passed.
double times_as_fast(Duration took, double wall_s);
// "1,204 times as fast", "0.5 times as fast"
std::string speed_text(Duration took, double wall_s);

}  // namespace raftbus::cli
