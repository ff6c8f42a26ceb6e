// SPDX-License-Identifier: MPL-2.0
// bug: a deliberate mistake, and how to look for it.
//
// Owns: what is known of a planted bug before it is played. Must not know: how it is played (hunt).
//
// A bug is planted from outside, without touching an actor: by a liar, which is between the actors
// and their world (sim::Tamper), or by a mutant, a change in a copy of a source file
// (mutants.cmake).
#pragma once

#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include "sim/faults/plan.hpp"
#include "tests/planted/script.hpp"

namespace raftbus::planted {

using MakeTamper = std::function<std::unique_ptr<sim::Tamper>()>;

struct Bug {
    std::string_view name;
    std::string_view what;     // goes wrong, in a sentence
    std::string_view planted;  // where: "message", "disk", "state", or a mutated source file
    std::size_t seeds_max;     // it is found with one of the seeds from 1 to this one
    sim::RunOptions options;   // except for seed and tamper
    MakeTamper liar;           // makes one for a run; empty: it is a mutant
    void (*script)(Script&) = nullptr;  // played instead of seeds, by default on five nodes

    // Which checks may find it. Only the first has the rules that look at each step.
    enum class Finder : std::uint8_t { all, one_piece_node, end_to_end } finder = Finder::all;
    // The search skips the seeds in which all nodes have the same timeouts: seven of eight.
    bool needs_mixed_timings = false;

    // With "+one_piece" or "+end_to_end".
    std::string title() const;
};

// Options with only these faults.
sim::RunOptions only(std::initializer_list<sim::Fault> faults);
// Options without these faults.
sim::RunOptions without(std::initializer_list<sim::Fault> faults);

std::vector<Bug> liars_of_elections();
std::vector<Bug> liars_of_replication();
std::vector<Bug> liars_of_reads();
std::vector<Bug> liars_of_disks();
std::vector<Bug> liars_of_states();
std::vector<Bug> mutants();
std::vector<Bug> mutants_of_askers();

// All of them, in the order of the table. Each break of the fence, and each asker that is counted
// wrongly, comes once more, for the one-piece node alone.
std::vector<Bug> all_bugs();

}  // namespace raftbus::planted
