// SPDX-License-Identifier: MPL-2.0
// console: a prompt from which a person, or a script, steps a simulated cluster by hand.
//
// Owns: the run, the input lines, and what is printed after each command. Virtual time passes only
// during commands. Must not know: what a command does (commands.cpp).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/shell/line_input.hpp"
#include "cli/sim/listener.hpp"
#include "cli/sim/settings.hpp"
#include "cli/verb.hpp"
#include "observe/trace/filter.hpp"
#include "sim/simulation.hpp"

namespace raftbus::cli {

class SimConsole;
using ConsoleWords = std::vector<std::string>;

struct ConsoleCommand {
    std::string_view name, usage, summary;
    std::size_t words_min, words_max;  // These limits and `run` concern the words after the name.
    std::function<Exit(SimConsole&, const ConsoleWords&)> run;
};
const std::vector<ConsoleCommand>& console_commands();

class SimConsole {
public:
    // Without `interactive` the lines are echoed in the output, and errors name them.
    SimConsole(Session& session, const SimSettings& settings, LineSource lines, bool interactive);

    // Runs until the lines end, or one of them is `quit`. Returns the run's failure if a rule was
    // broken, else, if lines come from a pipe, the first failure of a line.
    Exit run();

    static std::vector<std::string> command_names();

    // ---- for the commands

    sim::Simulation& simulation() { return simulation_; }
    sim::Cluster& cluster() { return simulation_.cluster(); }
    const Output& output() const { return output_; }
    const SimSettings& settings() const { return settings_; }
    std::size_t line_number() const { return line_number_; }
    // Changes the cluster. Throws Failure if the run is over.
    void act(const std::function<void()>& action);
    // Advances time until the condition holds. Returns false if the limit or the end of the run
    // comes first.
    bool run_until(const std::function<bool()>& holds, Duration limit);
    enum class Tracing : std::uint8_t { off, handled, all };
    // Selects the messages that are printed from now on.
    void trace(Tracing tracing);
    bool traces() const { return listener_.traces(); }
    // Prints the events since the last call.
    void print_news();

private:
    std::string prompt() const;
    // Returns false if the line ends the session.
    bool take(const std::string& line);
    Exit run_command(const ConsoleWords& words);
    Exit perform(const ConsoleWords& words);
    void print_end();
    sim::RunOptions listened();

    const Output& output_;
    const SimSettings& settings_;
    const LineSource lines_;
    const bool interactive_;
    observe::TraceFilter filter_;
    std::vector<SimNews> news_;  // since the last command
    SimListener listener_;
    sim::Simulation simulation_;
    bool end_told_ = false;
    std::size_t line_number_ = 0;
    Exit first_failure_ = Exit::done;
};

}  // namespace raftbus::cli
