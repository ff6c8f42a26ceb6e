// SPDX-License-Identifier: MPL-2.0
// top_report: one report of `raftbus top`, as JSON, as complete text, or as a frame that fits.
//
// Owns: the order of the parts, and what a small terminal omits. Must not know: how the figures are
// measured.
#pragma once

#include <string>
#include <vector>

#include "base/program/output.hpp"
#include "base/program/terminal/window_size.hpp"
#include "observe/health/busiest.hpp"
#include "observe/health/connections.hpp"

namespace raftbus::cli {

struct TopReport {
    Value diagnosis;  // A Diagnosis::record().
    Records nodes;    // The second column is the role, which is "down" for a dead node.
    Records actors;
    Records peers;
    observe::Connections connections;
    Records slowest;
    Records machine;  // One row for each node that runs a user's machine.
    observe::Busiest busiest;
    bool actors_first = false;  // In a frame, the actors directly follow the nodes.
};

// Prints the whole report as JSON or to a pipe. On a terminal, prints a frame that leaves one row
// for the prompt.
void print_top_report(const Output& output, const TopReport& report);

// The last line of a frame, depending on whether the frame omits anything. Either may be empty.
struct TopFooter {
    std::string_view if_complete;
    std::string_view if_incomplete;
};

// Returns lines that fit `size`: the diagnosis, the nodes, and as many other tables as there is
// room for.
std::vector<std::string> top_frame(const Output& output, const TopReport& report, WindowSize size,
                                   const TopFooter& footers);

}  // namespace raftbus::cli
