// SPDX-License-Identifier: MPL-2.0
#include "cli/shell/menu.hpp"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>
#include <variant>

#include "base/program/display.hpp"
#include "base/program/parsing/config_file.hpp"
#include "base/program/parsing/values.hpp"
#include "cli/shell/words.hpp"

namespace raftbus::cli {
namespace {

using MenuWords = std::vector<std::string>;

enum class MenuInput { none, key, key_and_value };

struct MenuItem {
    std::string_view number;  // Scripts depend on the numbers.
    std::string_view label;
    MenuWords command;  // It is empty for the item that leaves the menu.
    MenuInput input = MenuInput::none;
};

const std::vector<MenuItem>& menu_items() {
    static const std::vector<MenuItem> items = {
        {"1", "start an election", {"elect", "--new-term"}},
        {"2", "propose a value (SET)", {"set", "--literal", "--"}, MenuInput::key_and_value},
        {"3", "heartbeat", {"heartbeat"}},
        {"4", "print the log", {"log", "--limit", "20"}},
        {"5", "exit the menu", {}},
        {"6", "read a value (GET)", {"get", "--"}, MenuInput::key},
        {"7", "commit an empty entry (NO-OP)", {"no-op"}},
    };
    return items;
}

// Returns the completed line that answers the prompt for `subject`.
Result<std::string> answer_to(Shell& shell, std::string_view subject) {
    LineInput input = shell.ask(fmt::format("{}> ", subject));
    if (std::holds_alternative<InterruptedInput>(input))
        return Error{"cancelled; nothing was stored"};
    if (std::holds_alternative<EndOfInput>(input))
        return Error{fmt::format("the input ended before the {}, so nothing was stored", subject)};
    return std::get<std::string>(std::move(input));
}

// Returns the item's arguments from `given`, and asks for those that it lacks.
Result<MenuWords> menu_arguments(Shell& shell, const MenuItem& item, std::string given) {
    if (item.input == MenuInput::none) {
        if (given.empty() || given.starts_with('#')) return MenuWords();
        return Error{fmt::format("choice {} takes no input, but {} follows it", item.number,
                                 in_quotes(excerpt_of(given)))};
    }
    const bool with_value = item.input == MenuInput::key_and_value;
    if (given.empty()) {
        const Result<std::string> answer = answer_to(shell, with_value ? "key and value" : "key");
        if (!answer) return answer.error();
        given = *answer;
    }
    if (given.contains('\r')) return Error{"the line contains a CR; end lines with LF or CRLF"};
    Result<MenuWords> words = split_words(given, with_value ? 2 : 1);
    if (!words) return words;
    if (words->empty()) return Error{fmt::format("choice {} needs a key", item.number)};
    if (!with_value || words->size() == 2) return words;
    const Result<std::string> value = answer_to(shell, "value");
    if (!value) return value.error();
    words->push_back(*value);
    return words;
}

void print_choices(const Shell& shell) {
    std::ostream& out = shell.output().out;
    out << shell.machine_line();
    for (const MenuItem& item : menu_items())
        out << fmt::format("  {}  {}\n", item.number, item.label);
    if (shell.interactive()) out << "Press Enter to see these choices again.\n";
    out.flush();
}

enum class AfterChoice { stay, show_choices, leave_menu, leave_shell };

AfterChoice take_choice(Shell& shell, std::string_view whole_line) {
    const std::string_view line = trim_blanks(whole_line);
    if (line.empty()) return AfterChoice::show_choices;
    if (line.starts_with('#')) return AfterChoice::stay;
    const std::string_view typed = line.substr(0, line.find_first_of(" \t"));
    std::string rest(trim_blanks(line.substr(typed.size())));
    // trim_blanks() also removes Unicode spaces, but at the end of a value these are data.
    if (!rest.empty()) rest.append(line.end(), whole_line.end());
    const Result<MenuWords> unquoted = split_words(typed);
    const std::string choice =
        absl::AsciiStrToLower(unquoted && !unquoted->empty() ? unquoted->front() : "");
    if (choice == "exit" || choice == "quit") {
        if (!rest.empty()) warn_of_ignored_words(shell.output(), {choice, rest});
        return AfterChoice::leave_shell;
    }
    const auto item = std::ranges::find(menu_items(), choice, &MenuItem::number);
    if (item == menu_items().end()) {
        shell.refuse_line(fmt::format("{} is not a choice; type a number from 1 to {}, or exit",
                                      in_quotes(excerpt_of(typed)), menu_items().size()));
        return AfterChoice::show_choices;
    }
    const Result<MenuWords> arguments = menu_arguments(shell, *item, rest);
    if (!arguments) {
        shell.refuse_line(arguments.error().message);
        return AfterChoice::stay;
    }
    if (item->command.empty()) return AfterChoice::leave_menu;
    MenuWords command = item->command;
    command.append_range(*arguments);
    shell.run_command(command);
    return AfterChoice::stay;
}

}  // namespace

// On a terminal, the choices are not repeated after a command, so that its output stays visible.
bool run_menu(Shell& shell) {
    AfterChoice after = AfterChoice::show_choices;
    while (after == AfterChoice::stay || after == AfterChoice::show_choices) {
        if (after == AfterChoice::show_choices || !shell.interactive()) print_choices(shell);
        const LineInput input = shell.ask("choice> ");
        if (std::holds_alternative<EndOfInput>(input)) return false;
        const std::string* line = std::get_if<std::string>(&input);
        after = line != nullptr ? take_choice(shell, *line) : AfterChoice::stay;
    }
    return after == AfterChoice::leave_menu;
}

}  // namespace raftbus::cli
