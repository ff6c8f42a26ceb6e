// SPDX-License-Identifier: MPL-2.0
#include "cli/sim/verb.hpp"

#include <fmt/format.h>

#include "observe/trace/filter.hpp"
#include "sim/faults/faults.hpp"

namespace raftbus::cli {
namespace {

constexpr std::string_view kSimDetails =
    "Runs the same actors as `raftbus node` in one thread, with a simulated network, disks, clocks "
    "and clients. A seed produces the same run on every machine. Invariants are checked after "
    "every step. At the end, all faults are healed, the cluster must recover, and the client "
    "history must be linearizable. A failure is printed with the preceding messages and a command "
    "that reproduces it. --trace prints all messages, and the filter options select among them.\n"
    "--interactive lets you control the cluster from a prompt or a pipe, by default without faults "
    "or clients: run 2s, set k v, kill 2, cut 1,2|3, heal, show. Type help for all commands.\n"
    "Exit codes: 0 passed, 10 an invariant or linearizability was violated, 11 no progress, 12 an "
    "assertion in an actor failed, 13 the linearizability check was inconclusive, 130 interrupted "
    "before any failure. With several failures, the order of precedence is 10, 12, 11, 13.";

std::string meanings_of_faults() {
    std::string text = "\n\nFaults, for --faults and --without:";
    for (std::size_t f = 0; f < sim::kFaults; ++f) {
        const auto fault = static_cast<sim::Fault>(f);
        text += fmt::format("\n  {:<11} {}", to_string(fault), meaning_of(fault));
    }
    return text;
}

}  // namespace

std::vector<OptionSpec> sim_option_specs() {
    std::vector<OptionSpec> specs = {
        {.name = "seed", .value = "N", .help = "seed to run (default: random)"},
        {.name = "seeds", .value = "A..B", .help = "run all seeds from A to B"},
        {.name = "nodes",
         .value = "N",
         .help = "number of nodes, 1 to 15 (default: chosen by the seed)"},
        {.name = "clients",
         .value = "N",
         .help = "number of clients (default: chosen by the seed; 0 with --interactive)"},
        {.name = "duration",
         .value = "TIME",
         .help = "virtual time during which faults are injected (default 60s)"},
        {.name = "faults",
         .value = "LIST",
         .help = "faults to inject: all (default; the seed chooses among them), none, or a list of "
                 "fault names"},
        {.name = "without", .value = "LIST", .help = "faults to exclude from the seed's choice"},
        {.name = "strikes",
         .value = "N,…",
         .help = "inject only these strikes (numbered fault events) of the seed's plan, or none"},
        {.name = "refine",
         .help = "also replay every turn of every actor, and check election and replicator against "
                 "a reference model of Raft"},
        {.name = "raft-only",
         .help = "with --refine: replay only election and replicator, which is faster"},
        {.name = "machine-only",
         .help = "with your own state machine: run only the fast mode, which needs no cluster"},
        {.name = "machine-commands",
         .value = "N",
         .help = "with your own state machine: number of commands in the fast mode of each seed "
                 "(default 10000; 0 skips that mode)"},
        {.name = "oldest-version",
         .value = "N",
         .help = "with your own state machine: oldest version from which to simulate an upgrade "
                 "(default 1)"},
        {.name = "timer-since",
         .value = "N",
         .help = "with your own state machine: first version that has a timer; wake() must do "
                 "nothing in earlier versions"},
        {.name = "jobs",
         .value = "N",
         .help = "number of seeds to run in parallel (default: one per CPU core)",
         .letter = 'j'},
        {.name = "stop-on-failure", .help = "do not start more seeds after a failure"},
        {.name = "no-shrink", .help = "do not search for a smaller failing run"},
        {.name = "speed",
         .value = "X",
         .help =
             "virtual seconds per real second, or max (default 10 on a terminal, otherwise max)"},
        {.name = "page", .help = "show the run in the web UI; --speed then defaults to 0.2"},
        {.name = "interactive", .help = "control the cluster from a prompt", .letter = 'i'},
        {.name = "verbose", .help = "print events as they happen", .letter = 'v'},
        {.name = "trace", .help = "print every message that matches the filter options"},
        {.name = "write",
         .value = "FILE",
         .help = "write all messages and recordings to a new file, for raftbus trace, raftbus "
                 "replay and the web UI",
         .letter = 'w'},
        {.name = "view",
         .value = "VIEW",
         .help = "how to show messages: as lines, or as a diagram of messages between nodes "
                 "(default lines)",
         .choices = "lines|diagram"},
    };
    specs.append_range(observe::trace_filter_specs());
    specs.push_back({.name = "output",
                     .value = "FORMAT",
                     .help = "output format: text, json or table",
                     .letter = 'o',
                     .choices = "text|json|table"});
    specs.push_back(
        {.name = "color",
         .value = "WHEN",
         .help =
             "when to use colour: auto (on a terminal, unless NO_COLOR is set), always or never",
         .choices = "auto|always|never"});
    return specs;
}

Verb sim_verb() {
    static const std::string details = std::string(kSimDetails) + meanings_of_faults();
    return {.name = "sim",
            .group = "Running",
            .summary = "simulate a cluster in virtual time, with faults chosen by a seed",
            .details = details,
            .options = sim_option_specs(),
            .examples = {{{"raftbus sim", "run a random seed"},
                          {"raftbus sim --seeds 1..1000 --nodes 5", "search for a failure"},
                          {"raftbus sim --interactive --nodes 3",
                           "control the cluster from a prompt"}}},
            .speaks_to_cluster = false,
            .in_shell = false,
            .run = run_sim};
}

}  // namespace raftbus::cli
