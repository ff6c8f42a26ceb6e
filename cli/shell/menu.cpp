// SPDX-License-Identifier: MPL-2.0
#include "cli/shell/menu.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "cli/shell/words.hpp"
#include "toolkit/display.hpp"
#include "toolkit/parsing/config_file.hpp"
#include "toolkit/parsing/values.hpp"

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
        {"2", "propose a value (SET)", {"set", "--"}, MenuInput::key_and_value},
        {"3", "heartbeat", {"heartbeat"}},
        {"4", "print the log", {"log", "--limit", "20"}},
        {"5", "exit the menu", {}},
        {"6", "read a value (GET)", {"get", "--"}, MenuInput::key},
        {"7", "commit an empty entry (NO-OP)", {"no-op"}},
    };
    return items;
}

// Returns the item's arguments from `given`, and asks for those that it lacks.
Result<MenuWords> menu_arguments(Shell& shell, const MenuItem& item, std::string given) {
    if (item.input == MenuInput::none) {
        if (given.empty() || given.starts_with('#')) return MenuWords();
        return Error{fmt::format("choice {} takes no input, but {} follows it", item.number,
                                 in_quotes(excerpt_of(given)))};
    }
    const bool with_value = item.input == MenuInput::key_and_value;
    if (given.empty())
        given = shell.next_line(with_value ? "key and value> " : "key> ").value_or("");
    if (given.find('\r') != std::string::npos)
        return Error{"the line contains a CR; end lines with LF or CRLF"};
    Result<MenuWords> words = split_words(given, with_value ? 2 : 1);
    if (!words) return words;
    if (words->empty()) return Error{fmt::format("choice {} needs a key", item.number)};
    if (!with_value || words->size() == 2) return words;
    const auto value = shell.next_line("value> ");
    if (!value) return Error{"the input ended before the value, so nothing was stored"};
    words->push_back(*value);
    return words;
}

enum class AfterChoice { stay, leave_menu, leave_shell };

AfterChoice take_choice(Shell& shell, std::string_view line) {
    line = trim_blanks(line);
    if (line.empty() || line.starts_with('#')) return AfterChoice::stay;
    const std::string_view typed = line.substr(0, line.find_first_of(" \t"));
    const std::string rest(trim_blanks(line.substr(typed.size())));
    const Result<MenuWords> unquoted = split_words(typed);
    const std::string choice =
        to_lower_case(unquoted && !unquoted->empty() ? unquoted->front() : "");
    if (choice == "exit" || choice == "quit") {
        if (!rest.empty()) shell.warn_of_ignored_words({choice, rest});
        return AfterChoice::leave_shell;
    }
    const auto item = std::ranges::find(menu_items(), choice, &MenuItem::number);
    if (item == menu_items().end()) {
        shell.refuse_line(fmt::format("{} is not a choice; type a number from 1 to {}, or exit",
                                      in_quotes(excerpt_of(typed)), menu_items().size()));
        return AfterChoice::stay;
    }
    const Result<MenuWords> arguments = menu_arguments(shell, *item, rest);
    if (!arguments) {
        shell.refuse_line(arguments.error().message);
        return AfterChoice::stay;
    }
    if (item->command.empty()) return AfterChoice::leave_menu;
    MenuWords command = item->command;
    command.insert(command.end(), arguments->begin(), arguments->end());
    shell.run_command(command);
    return AfterChoice::stay;
}

}  // namespace

bool run_menu(Shell& shell) {
    AfterChoice after = AfterChoice::stay;
    while (after == AfterChoice::stay) {
        for (const MenuItem& item : menu_items())
            shell.output().out << fmt::format("  {}  {}\n", item.number, item.label);
        shell.output().out.flush();
        const auto line = shell.next_line("choice> ");
        after = line ? take_choice(shell, *line) : AfterChoice::leave_shell;
    }
    return after == AfterChoice::leave_menu;
}

}  // namespace raftbus::cli
