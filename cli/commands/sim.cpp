// SPDX-License-Identifier: MPL-2.0
// sim: a cluster in virtual time, from a seed.
#include <fmt/format.h>

#include <iostream>
#include <random>

#include "cli/runner.hpp"
#include "cli/shell/line_editor.hpp"
#include "cli/shell/words.hpp"
#include "cli/sim/console.hpp"
#include "cli/sim/run.hpp"
#include "cli/sim/seeds.hpp"
#include "cli/sim/settings.hpp"
#include "client/interrupt.hpp"

namespace raftbus::cli {
namespace {

// Below a million, so that it is easy to type.
std::uint64_t draw_seed() {
    std::random_device device;
    return std::uniform_int_distribution<std::uint64_t>(1, 999'999)(device);
}

std::vector<std::string> complete(const std::string& before, std::size_t& start) {
    start = last_word_start(before);
    std::vector<std::string> names;
    if (start > 0) return names;
    for (const std::string& name : SimConsole::command_names())
        if (name.starts_with(before)) names.push_back(name);
    return names;
}

Exit run_console(Session& session, const SimSettings& settings) {
    watch_interrupts();
    if (!session.runner.terminal().in) {
        const LineSource lines = [](const std::string&) -> std::optional<std::string> {
            std::string line;
            if (!std::getline(std::cin, line)) return std::nullopt;
            return line;
        };
        return SimConsole(session, settings, lines, false).run();
    }
    session.output.note(
        "virtual time advances only while a command runs, such as run 2s or set k v; type help for "
        "all commands");
    LineEditor editor({}, complete);
    const LineSource lines = [&](const std::string& prompt) { return editor.read(prompt); };
    return SimConsole(session, settings, lines, true).run();
}

constexpr std::string_view kDetails =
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

Exit run_sim(Session& session) {
    const bool watched = session.output.out_terminal && session.output.format == Format::text;
    const SimSettings settings = sim_settings(session.options, draw_seed, watched);
    if (settings.interactive) return run_console(session, settings);
    return settings.seeds ? play_seeds(session, settings) : play_seed(session, settings);
}

}  // namespace

Verb sim_verb() {
    static const std::string details = std::string(kDetails) + meanings_of_faults();
    return {.name = "sim",
            .group = "Running",
            .synopsis = "",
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
