// SPDX-License-Identifier: MPL-2.0
#include "cli/shell/shell.hpp"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <csignal>
#include <optional>

#include "base/program/display.hpp"
#include "base/program/interrupt.hpp"
#include "base/program/parsing/values.hpp"
#include "base/program/terminal/input.hpp"
#include "cli/runner.hpp"
#include "cli/shell/completion.hpp"
#include "cli/shell/line_editor.hpp"
#include "cli/shell/menu.hpp"
#include "cli/shell/words.hpp"
#include "messages/protocol/field.hpp"
#include "storage/machine/machine_type.hpp"

namespace raftbus::cli {
namespace {

using namespace std::chrono_literals;

constexpr auto kPromptPatience = 200ms;

std::string history_file(const Environment& environment) {
    if (const auto state = environment("XDG_STATE_HOME")) return *state + "/raftbus/history";
    if (const auto home = environment("HOME")) return *home + "/.local/state/raftbus/history";
    return {};
}

// Inside an open quote, a Tab is text.
std::optional<std::vector<std::string>> complete_line(const std::string& before, std::size_t& start,
                                                      blocking::Client* client) {
    start = last_word_start(before);
    const auto words = split_words(before.substr(0, start));
    const auto last = split_words(before.substr(start));
    if (!words || !last) return std::nullopt;
    const std::string word = last->empty() ? "" : last->front();
    std::vector<std::string> candidates = completions(*words, word, client);
    if (words->empty() && std::string_view("exit").starts_with(word))
        candidates.emplace_back("exit");
    for (std::string& candidate : candidates) candidate = quoted_word(candidate);
    return candidates;
}

// Gives `use` a shell that reads from the terminal or from the pipe.
Exit with_shell(Session& session, const std::function<void(Shell&)>& use) {
    const auto run = [&](const LineSource& commands, const LineSource& answers, bool interactive) {
        Shell shell(session, commands, answers, interactive);
        use(shell);
        return shell.exit_code();
    };
    if (!session.runner.terminal().in) {
        ScriptInput script;
        const LineSource lines = lines_of(script);
        return run(lines, lines, false);
    }
    LineEditor editor(history_file(session.runner.environment()));
    const auto completer = [&](const std::string& before, std::size_t& start) {
        return complete_line(before, start, session.client);
    };
    return run([&](const std::string& prompt) { return editor.read(prompt, completer); },
               [&](const std::string& prompt) { return editor.read(prompt); }, true);
}

Exit run_shell(Session& session) {
    if (session.runner.in_shell()) throw Failure(Exit::refused, "the shell is already open");
    if (session.runner.terminal().in)
        session.output.note("raftbus " RAFTBUS_VERSION
                            ": type help for all commands, menu for common ones, exit to quit");
    return with_shell(session, [](Shell& shell) { shell.run(); });
}

Exit run_menu_verb(Session& session) {
    return with_shell(session, [](Shell& shell) { run_menu(shell); });
}

}  // namespace

LineSource lines_of(ScriptInput& script) {
    return [&script](const std::string& /*prompt*/) -> LineInput {
        std::optional<std::string> line = script.next_line();
        if (!line) return EndOfInput{};
        return std::move(*line);
    };
}

Shell::Shell(Session& session, LineSource commands, LineSource answers, bool interactive)
    : session_(session),
      commands_(std::move(commands)),
      answers_(std::move(answers)),
      interactive_(interactive) {
    session_.runner.enter_shell(session.options);
}

std::string Shell::machine_line() const {
    const MachineType* const machine = session_.runner.machine();
    return machine ? fmt::format("machine {}, version {}\n", machine->name, machine->version) : "";
}

LineInput Shell::ask(const std::string& prompt) {
    return counted(answers_(prompt));
}

LineInput Shell::counted(LineInput input) {
    if (std::holds_alternative<std::string>(input)) ++line_number_;
    return input;
}

void Shell::run() {
    for (;;) {
        const LineInput input = counted(commands_(interactive_ ? prompt() : ""));
        if (std::holds_alternative<EndOfInput>(input)) return;
        const std::string* line = std::get_if<std::string>(&input);
        if (line != nullptr && !take(*line)) return;
    }
}

bool Shell::take(const std::string& line) {
    if (trim_blanks(line).starts_with('#')) return true;
    const auto words = split_words(line);
    if (!words) {
        refuse_line(words.error().message);
        return true;
    }
    std::vector<std::string> command = *words;
    if (!command.empty() && command.front() == "raftbus") command.erase(command.begin());
    if (command.empty()) return true;
    const std::string verb = absl::AsciiStrToLower(command.front());
    if (verb == "exit" || verb == "quit") {
        warn_of_ignored_words(session_.output, command);
        return false;
    }
    if (verb == "menu" && (command.size() == 1 || command[1].starts_with('#')))
        return run_menu(*this);
    run_command(command);
    return true;
}

void Shell::refuse_line(std::string_view reason) {
    session_.output.note(interactive_ ? fmt::format("raftbus: {}", reason)
                                      : fmt::format("raftbus: line {}: {}", line_number_, reason));
    if (first_failure_ == Exit::done) first_failure_ = Exit::refused;
}

void Shell::run_command(const std::vector<std::string>& words) {
    const Exit exit = session_.runner.run(words);
    if (!interactive_ && exit != Exit::done) {
        session_.output.note(fmt::format("line {}: {} failed (exit {})", line_number_,
                                         words.front(), static_cast<int>(exit)));
    }
    if (first_failure_ == Exit::done) first_failure_ = exit;
    if (interactive_ && interrupt_pending() == SIGINT) clear_interrupt();
}

// "n1 leader t7> ", from the node that answered last, or else from any that answers.
std::string Shell::prompt() {
    try {
        const Value status = session_.client->ask_any(client::Status{}, kPromptPatience);
        if (!status.empty())
            return fmt::format("n{} {} t{}> ", status[Field::node].number(),
                               status[Field::role].text(), status[Field::term].number());
    } catch (const Failure&) {
        if (interrupt_pending() == SIGINT) {
            clear_interrupt();
            return prompt();
        }
    }
    return "no node> ";
}

Verb shell_verb() {
    return {
        .name = "shell",
        .group = "Inspection",
        .summary = "open an interactive shell with history and completion",
        .details =
            "The prompt shows the connected node, its role and its term. Tab completes commands, "
            "options and keys. Quote arguments as in redis-cli: \"two words\", \"\\x41\". `menu` "
            "shows a numbered menu of common commands. The shell also reads commands from a pipe, "
            "and then exits with the code of the first line that failed. Such a script cannot use "
            "- to read from stdin.",
        .examples = {{{"raftbus shell", "open the shell; raftbus without arguments also opens it"},
                      {"raftbus shell -e 10.0.0.7 -o json", "apply these options to every command"},
                      {"printf 'set a 1\\nget a\\n' | raftbus shell",
                       "run commands from a script"}}},
        .runs_long = true,
        .run = run_shell};
}

Verb menu_verb() {
    return {
        .name = "menu",
        .group = "Inspection",
        .summary = "choose common commands from a numbered menu",
        .details =
            "The choices are 1 (start an election), 2 (SET), 3 (heartbeat), 4 (print the log), 5 "
            "(exit), 6 (GET) and 7 (NO-OP). A key and a value may follow the number. The value is "
            "the rest of the line, so it needs no quotes. As in the shell, outer quotes are "
            "removed, and \\xNN is a byte. A value at the prompt value> is stored exactly as "
            "typed. "
            "@ and - are text. Ctrl-C cancels a choice. The menu also reads choices from a "
            "pipe, and then exits with the code of the first line that failed.",
        .examples = {{{"raftbus menu", "open the menu"},
                      {"printf '2 city New York\\n6 city\\n' | raftbus menu",
                       "set a key and read it"}}},
        .runs_long = true,
        .run = run_menu_verb};
}

}  // namespace raftbus::cli
