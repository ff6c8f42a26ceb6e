// SPDX-License-Identifier: MPL-2.0
// sim: a cluster in virtual time, from a seed.
#include <fmt/format.h>

#include <iostream>
#include <random>

#include "base/os/text_file.hpp"
#include "base/program/display.hpp"
#include "base/program/interrupt.hpp"
#include "cli/runner.hpp"
#include "cli/shell/line_editor.hpp"
#include "cli/shell/words.hpp"
#include "cli/sim/console.hpp"
#include "cli/sim/machine_guard.hpp"
#include "cli/sim/run.hpp"
#include "cli/sim/seeds.hpp"
#include "cli/sim/settings.hpp"
#include "cli/sim/verb.hpp"
#include "sim/machine/machine_check.hpp"
#include "sim/machine/machine_warnings.hpp"

namespace raftbus::cli {
namespace {

// Below a million, so that it is easy to type.
std::uint64_t draw_seed() {
    std::random_device device;
    return std::uniform_int_distribution<std::uint64_t>(1, 999'999)(device);
}

// Inside an open quote, a Tab is text.
std::optional<std::vector<std::string>> complete(const std::string& before, std::size_t& start) {
    if (!split_words(before)) return std::nullopt;
    start = last_word_start(before);
    std::vector<std::string> names;
    if (start > 0) return names;
    for (const std::string& name : SimConsole::command_names())
        if (name.starts_with(before)) names.push_back(name);
    return names;
}

// Reads the lines of a script from a pipe or a file. A line may end with LF, CRLF or CR.
class ScriptLines {
public:
    explicit ScriptLines(std::streambuf& input) : input_(input) {}

    LineInput operator()(const std::string& /*prompt*/) {
        ++line_number_;
        std::string line;
        int c = input_.sbumpc();
        if (after_carriage_return_ && c == '\n') c = input_.sbumpc();
        for (; c != EOF && c != '\n' && c != '\r'; c = input_.sbumpc()) {
            if (c == '\0') fail("contains a NUL byte, as UTF-16 does", "save the script as UTF-8");
            if (line.size() == kLineBytesMax)
                fail("is longer than the limit of 8 MiB", "write one command on each line");
            line += static_cast<char>(c);
        }
        throw_if_interrupted();
        after_carriage_return_ = c == '\r';
        if (c == EOF && line.empty()) return EndOfInput{};
        if (line.starts_with(kByteOrderMark)) line.erase(0, kByteOrderMark.size());
        return line;
    }

private:
    // The largest value fits, even if each of its bytes is written as \xNN.
    static constexpr std::size_t kLineBytesMax = 8 << 20;

    [[noreturn]] void fail(std::string_view problem, std::string next) const {
        throw Failure(Exit::refused, fmt::format("line {} of the script {}", line_number_, problem),
                      std::move(next));
    }

    std::streambuf& input_;
    std::size_t line_number_ = 0;
    bool after_carriage_return_ = false;  // The next byte may be the LF of a CRLF.
};

Exit run_console(Session& session, const SimSettings& settings) {
    watch_interrupts();
    if (!session.runner.terminal().in)
        return SimConsole(session, settings, ScriptLines(*std::cin.rdbuf()), false).run();
    session.output.note(
        "virtual time advances only while a command runs, such as run 2s or set k v;\n"
        "type help for all commands");
    LineEditor editor("");
    const LineSource lines = [&](const std::string& prompt) {
        return editor.read(prompt, complete);
    };
    return SimConsole(session, settings, lines, true).run();
}

// Without commands, every seed would pass and prove nothing.
void expect_random_commands(const MachineType& type) try {
    constexpr int kDraws = 1'000;
    sim::MachineCheck machine(type, 1);
    for (int i = 0; i < kDraws; ++i)
        if (!machine.draw_command().empty()) return;
    throw Failure(Exit::refused,
                  fmt::format("the machine {} has no commands to simulate", in_quotes(type.name)),
                  "override Machine::random_command() (docs/start/tutorials/machine.md)");
} catch (const sim::MachineMistake& mistake) {
    throw Failure(Exit::sim_wrong, mistake.what());
}

void print_machine_warnings(const Output& output, const sim::RunOptions& run) try {
    if (run.machine == nullptr || run.machine_alone.commands == 0) return;
    const MachineGuard guard(run);
    output.out.flush();
    for (const std::string& warning : sim::machine_warnings(*run.machine, run.machine_alone))
        output.note("warning: " + warning);
} catch (const sim::MachineMistake& mistake) {
    throw Failure(Exit::sim_wrong, mistake.what());
}

}  // namespace

Exit run_sim(Session& session) {
    const bool watched = session.output.out_terminal && session.output.format == Format::text;
    SimSettings settings = sim_settings(session.options, draw_seed, watched);
    std::optional<MachineType> machine;
    if (session.runner.machine())
        settings.run.machine = &machine.emplace(with_noted_calls(*session.runner.machine()));
    settings.run.machine_alone = machine_alone_options(session.options, settings.run.machine);
    if (settings.run.machine && !settings.interactive)
        expect_random_commands(*settings.run.machine);
    if (settings.interactive) return run_console(session, settings);
    const Exit exit = settings.seeds ? play_seeds(session, settings) : play_seed(session, settings);
    if (exit == Exit::done) print_machine_warnings(session.output, settings.run);
    return exit;
}

}  // namespace raftbus::cli
