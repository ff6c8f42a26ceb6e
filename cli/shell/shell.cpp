// SPDX-License-Identifier: MPL-2.0
#include "cli/shell/shell.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "cli/runner.hpp"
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

}  // namespace raftbus::cli
