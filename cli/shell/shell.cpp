// SPDX-License-Identifier: MPL-2.0
#include "cli/shell/shell.hpp"

#include <fmt/format.h>

#include <iostream>

#include "cli/runner.hpp"
#include "cli/shell/completion.hpp"
#include "cli/shell/line_editor.hpp"
#include "cli/shell/words.hpp"
#include "toolkit/display.hpp"
#include "toolkit/interrupt.hpp"
#include "toolkit/parsing/values.hpp"

namespace raftbus::cli {
namespace {

using namespace std::chrono_literals;

constexpr auto kPromptPatience = 200ms;
constexpr std::string_view kMenu =
    "  1  start an election\n"
    "  2  propose a value\n"
    "  3  heartbeat\n"
    "  4  print the log\n"
    "  5  exit the menu\n";
constexpr const char* kMenuEntries = "20";  // of the log: about a screen

std::string history_file(const Environment& environment) {
    if (const auto state = environment("XDG_STATE_HOME")) return *state + "/raftbus/history";
    if (const auto home = environment("HOME")) return *home + "/.local/state/raftbus/history";
    return {};
}

std::vector<std::string> complete_line(const std::string& before, std::size_t& start,
                                       Client* client) {
    start = last_word_start(before);
    const auto words = split_words(before.substr(0, start));
    const auto last = split_words(before.substr(start));
    if (!words || !last) return {};
    const std::string word = last->empty() ? "" : last->front();
    std::vector<std::string> candidates = completions(*words, word, client);
    if (words->empty()) {
        for (const std::string extra : {"exit", "menu"}) {
            if (extra.starts_with(word)) candidates.push_back(extra);
        }
    }
    for (std::string& candidate : candidates) candidate = quoted_word(candidate);
    return candidates;
}

Exit run_shell(Session& session) {
    if (session.runner.in_shell()) throw Failure(Exit::refused, "the shell is already open");
    if (!session.runner.terminal().in) {
        const LineSource lines = [](const std::string&) -> std::optional<std::string> {
            std::string line;
            if (!std::getline(std::cin, line)) return std::nullopt;
            return line;
        };
        return Shell(session, lines, false).run();
    }
    session.output.note("raftbus " RAFTBUS_VERSION
                        ": type help for all commands, menu for common ones, exit to quit");
    Client* client = session.client;
    LineEditor editor(history_file(session.runner.environment()),
                      [client](const std::string& before, std::size_t& start) {
                          return complete_line(before, start, client);
                      });
    return Shell(
               session, [&](const std::string& prompt) { return editor.read(prompt); }, true)
        .run();
}

}  // namespace

Shell::Shell(Session& session, LineSource lines, bool interactive)
    : session_(session), lines_(std::move(lines)), interactive_(interactive) {
    session_.runner.enter_shell(session.options);
}

std::optional<std::string> Shell::next_line(const std::string& prompt) {
    std::optional<std::string> line = lines_(interactive_ ? prompt : "");
    if (line) ++line_number_;
    return line;
}

Exit Shell::run() {
    while (const auto line = next_line(interactive_ ? prompt() : ""))
        if (!take(*line)) break;
    return interactive_ ? Exit::done : first_failure_;
}

bool Shell::take(const std::string& line) {
    const auto words = split_words(line);
    if (!words) {
        session_.output.note("raftbus: " + words.error().message);
        if (first_failure_ == Exit::done) first_failure_ = Exit::refused;
        return true;
    }
    if (words->empty() || words->front().starts_with('#')) return true;
    std::vector<std::string> command = *words;
    if (command.front() == "raftbus") command.erase(command.begin());
    if (command.empty()) return true;
    const std::string verb = to_lower_case(command.front());
    if (verb == "exit" || verb == "quit") return false;
    if (verb == "menu") return menu();
    run_command(command);
    return true;
}

void Shell::run_command(const std::vector<std::string>& words) {
    const Exit exit = session_.runner.run(words);
    if (!interactive_ && exit != Exit::done) {
        session_.output.note(fmt::format("line {}: {} failed (exit {})", line_number_,
                                         words.front(), static_cast<int>(exit)));
    }
    if (first_failure_ == Exit::done) first_failure_ = exit;
    if (interactive_) clear_interrupt();
}

bool Shell::menu() {
    for (;;) {
        session_.output.out << kMenu << std::flush;
        const auto line = next_line("choice> ");
        if (!line) return false;
        const auto words = split_words(*line);
        const std::string choice = words && !words->empty() ? to_lower_case(words->front()) : "";
        if (choice == "5") return true;
        if (choice == "exit" || choice == "quit") return false;
        if (choice == "1")
            run_command({"elect"});
        else if (choice == "2")
            propose();
        else if (choice == "3")
            run_command({"heartbeat"});
        else if (choice == "4")
            run_command({"log", "--limit", kMenuEntries});
        else if (!choice.empty())
            session_.output.note("type a number from 1 to 5; exit leaves the shell");
    }
}

void Shell::propose() {
    const auto line = next_line("key and value> ");
    if (!line) return;
    auto words = split_words(*line);
    if (!words || words->empty()) return;
    if (words->size() == 1) {
        const auto value = next_line("value> ");
        if (!value) return;
        words->push_back(*value);
    }
    run_command({"set", "--", words->front(), words->at(1)});
}

// "n1 leader t7> ", from the node that answered last, or else from any that answers.
std::string Shell::prompt() {
    try {
        const Value status = session_.client->ask_any({{"op", "STATUS"}}, kPromptPatience);
        if (!status.empty())
            return fmt::format("n{} {} t{}> ", status["node"].number(), status["role"].text(),
                               status["term"].number());
    } catch (const Failure&) {
        clear_interrupt();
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
            "and then exits with the code of the first line that failed.",
        .examples = {{{"raftbus shell", "open the shell; raftbus without arguments also opens it"},
                      {"raftbus shell -e 10.0.0.7 -o json", "apply these options to every command"},
                      {"printf 'set a 1\\nget a\\n' | raftbus shell",
                       "run commands from a script"}}},
        .run = run_shell};
}

}  // namespace raftbus::cli
