// SPDX-License-Identifier: MPL-2.0
// runner: runs the verb that the arguments name, and turns every outcome into an exit code.
//
// Owns: dispatch, the common options, the one place where failures are printed, and the clients,
// which are kept from one line of the shell to the next.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <ostream>
#include <string>
#include <vector>

#include "base/program/terminal/escaping_stream.hpp"
#include "cli/verb.hpp"
#include "storage/machine/machine_type.hpp"

namespace raftbus::cli {

// What the process is connected to.
struct Terminal {
    bool in = false;
    bool out = false;
    bool plain = false;  // no colour wanted: NO_COLOR, or TERM=dumb
    bool utf8 = false;   // the locale's encoding
    bool err = false;
    // The current width of `out`, which changes with the window; 0 if it is not a terminal.
    std::size_t (*columns)() = [] { return std::size_t{0}; };
};
Terminal process_terminal();

class Runner {
public:
    // `machine` is the user's machine of this program, or null. It must outlive the runner.
    Runner(std::ostream& out, std::ostream& err, Environment environment, Terminal terminal,
           const MachineType* machine = nullptr);

    // Runs one command. Prints errors on `err`.
    Exit run(const std::vector<std::string>& arguments);

    // From now on commands come from the shell, with these options unless a line overrides them.
    void enter_shell(const Options& options);
    bool in_shell() const { return in_shell_; }

    // Records that the running command has changed something. From then on, output that cannot be
    // written causes only a warning, because a failure would invite the caller to repeat the
    // change. The clients of this runner call it for each write.
    void note_change();
    std::uint64_t changes() const { return changes_; }

    // Asks that the process end by this signal, and returns the exit code that stands for it. A
    // shell aborts its script after Ctrl-C only if the running command has ended in that way.
    Exit end_by(int signal);
    int ending_signal() const { return ending_signal_; }

    // The arguments of the command that was started last.
    const std::vector<std::string>& arguments() const { return arguments_; }
    const Environment& environment() const { return environment_; }
    const Terminal& terminal() const { return terminal_; }
    const MachineType* machine() const { return machine_; }

private:
    std::string explain_unwritten();
    Exit dispatch(const std::vector<std::string>& arguments);
    Exit run_verb(const Verb& verb, const std::vector<std::string>& arguments);
    Exit run_without_verb(const std::vector<std::string>& arguments);
    void resolve_common(const Verb& verb, Options& options) const;
    Output output_for(const Options& options) const;
    blocking::Client& client_for(const Verb& verb, const Options& options);

    std::ostream& raw_out_;  // for -o raw
    EscapingStream escaping_out_, escaping_err_;
    std::ostream& out_;  // escaping_out_ on a terminal, else raw_out_
    std::ostream& err_;
    Environment environment_;
    Terminal terminal_;
    const MachineType* machine_;
    std::vector<std::string> arguments_;
    bool in_shell_ = false;
    bool wraps_command_ = false;  // See Verb::wraps_command.
    int ending_signal_ = 0;       // It is zero unless end_by() was called.
    std::uint64_t changes_ = 0;   // It counts the calls of note_change().
    Options shell_options_;
    // The clients by the path of their key file: one for each set of endpoints and timeout.
    std::multimap<std::string, std::unique_ptr<blocking::Client>> clients_;
};

// The whole of main(), for raftbus and for programs with a user's machine. Returns the exit code.
int run_program(int argc, char** argv, const MachineType* machine);

}  // namespace raftbus::cli
