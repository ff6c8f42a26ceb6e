// SPDX-License-Identifier: MPL-2.0
#include "cli/help/help.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>

#include "toolkit/display.hpp"

namespace raftbus::cli {
namespace {

constexpr std::size_t kOptionColumns = 26;
constexpr std::size_t kCommandColumns = 28;
constexpr std::size_t kLineColumns = 100;
constexpr std::string_view kCommonTitle = "Options for all commands that connect to a cluster";
constexpr std::string_view kOverviewNotes =
    "\nThese options can also be set in the environment (RAFTBUS_ENDPOINTS, RAFTBUS_TIMEOUT, …)\n"
    "or in ~/.config/raftbus/config (endpoints = …).\n\n"
    "Common commands of etcdctl and redis-cli also work: put, ls, rm, ping, health, version.\n\n"
    "Exit codes: 0 success, 1 negative result (not found, condition failed), 2 usage error or\n"
    "rejected request, 3 no node reachable, 4 not executed (no leader, busy, no space),\n"
    "5 outcome unknown, 6 unauthorized, 130 interrupted.\n"
    "Exit codes of raftbus sim: 10 wrong result, 11 no progress, 12 crash, 13 inconclusive.\n\n"
    "Run raftbus help COMMAND for details, or raftbus cheat for examples of all commands.\n"
    "Run raftbus help messages for the messages that a trace shows.\n";

// Breaks the text between words; lines after the first begin with `indent` blanks.
std::string wrapped(std::string_view text, std::size_t indent) {
    std::string lines;
    std::size_t at = indent;
    while (!text.empty()) {
        const std::size_t end = std::min(text.find(' '), text.size());
        const std::string_view word = text.substr(0, end);
        if (at > indent && at + 1 + width(word) > kLineColumns) {
            lines += "\n" + std::string(indent, ' ');
            at = indent;
        } else if (at > indent) {
            lines += ' ';
            ++at;
        }
        lines += word;
        at += width(word);
        text.remove_prefix(std::min(end + 1, text.size()));
    }
    return lines;
}

// Wraps each line on its own. Lines that begin with a blank are examples, and stay as they are.
std::string paragraphs(std::string_view text) {
    std::string lines;
    while (!text.empty()) {
        const std::size_t end = std::min(text.find('\n'), text.size());
        const std::string_view line = text.substr(0, end);
        lines += line.starts_with(' ') ? std::string(line) : wrapped(line, 0);
        lines += '\n';
        text.remove_prefix(std::min(end + 1, text.size()));
    }
    return lines;
}

// The text begins in column `indent`. It moves to the next line if `left` does not leave `gap`
// blanks.
std::string two_columns(const std::string& left, std::string_view text, std::size_t indent,
                        std::size_t gap) {
    const bool fits = width(left) + gap <= indent;
    return (fits ? padded(left, indent) : left + "\n" + std::string(indent, ' ')) +
           wrapped(text, indent) + "\n";
}

std::string option_line(const OptionSpec& spec) {
    const std::string letter = spec.letter != 0 ? fmt::format("-{}, ", spec.letter) : "    ";
    const std::string value = spec.value.empty() ? "" : fmt::format(" {}", spec.value);
    return two_columns(fmt::format("  {}--{}{}", letter, spec.name, value), spec.help,
                       kOptionColumns + 4, 2);
}

std::string options_text(std::string_view title, const std::vector<OptionSpec>& specs) {
    if (specs.empty()) return {};
    std::string text = fmt::format("\n{}:\n", title);
    for (const OptionSpec& spec : specs) text += option_line(spec);
    return text;
}

// Options go before a --: what follows it belongs to another program.
std::string usage_of(const Verb& verb) {
    constexpr std::string_view kOptions = " [options]";
    std::string usage = fmt::format("raftbus {}", verb.name);
    if (!verb.synopsis.empty()) usage += fmt::format(" {}", verb.synopsis);
    return usage.insert(std::min(usage.find(" -- "), usage.size()), kOptions);
}

std::vector<std::string_view> verb_groups() {
    std::vector<std::string_view> groups;
    for (const Verb& verb : all_verbs()) {
        if (std::find(groups.begin(), groups.end(), verb.group) == groups.end())
            groups.push_back(verb.group);
    }
    return groups;
}

// One line of text for roff, which takes a backslash, and a dot or quote in front, for commands.
std::string roff_line(std::string_view text) {
    std::string line = "\\&";
    for (const char c : text) {
        if (c == '\\')
            line += "\\e";
        else if (c == '\'' || c == '`')
            line += c == '`' ? "\\(ga" : "\\(aq";
        else
            line += c == '-' ? "\\-" : std::string(1, c);
    }
    return line + "\n";
}

// Each line is a paragraph; lines that begin with a blank are examples.
std::string roff_paragraphs(std::string_view text) {
    std::string roff;
    for (const std::string& line : split(text, '\n'))
        roff +=
            line.starts_with(' ') ? ".EX\n" + roff_line(line) + ".EE\n" : ".PP\n" + roff_line(line);
    return roff;
}

std::string roff_item(std::string_view head, std::string_view text) {
    return ".TP\n.B " + roff_line(head) + roff_line(text);
}

std::string roff_options(std::string_view title, const std::vector<OptionSpec>& specs) {
    std::string roff = specs.empty() ? "" : fmt::format(".SH {}\n", title);
    for (const OptionSpec& spec : specs) {
        const std::string letter = spec.letter != 0 ? fmt::format("-{}, ", spec.letter) : "";
        roff += roff_item(fmt::format("{}--{} {}", letter, spec.name, spec.value), spec.help);
    }
    return roff;
}

// Neither hyphenated nor justified: options and addresses must stay whole.
std::string roff_head(std::string_view name, std::string_view summary, std::string_view usage) {
    return fmt::format(".TH {} 1 \"\" \"raftbus {}\"\n.nr HY 0\n.nh\n.ad l\n", name,
                       RAFTBUS_VERSION) +
           fmt::format(".SH NAME\n{} \\- {}", name, roff_line(summary)) + ".SH SYNOPSIS\n" +
           roff_line(usage);
}

}  // namespace

std::string overview() {
    std::string text =
        "raftbus: a replicated key-value store\n\n"
        "Usage: raftbus COMMAND [options]        Without a command, raftbus opens a shell on a "
        "terminal.\n";
    for (const std::string_view group : verb_groups()) {
        text += fmt::format("\n{}:\n", group);
        for (const Verb& verb : all_verbs()) {
            if (verb.group == group)
                text += two_columns(fmt::format("  {} {}", verb.name, verb.synopsis), verb.summary,
                                    kCommandColumns, 1);
        }
    }
    text += options_text(kCommonTitle, common_options());
    text += kOverviewNotes;
    return text;
}

std::string help_for(const Verb& verb) {
    constexpr std::string_view kUsage = "Usage: ";
    std::string text =
        fmt::format("{}{}\n\n{}\n", kUsage, wrapped(usage_of(verb), kUsage.size()), verb.summary);
    if (!verb.details.empty()) text += "\n" + paragraphs(verb.details);
    text += options_text("Options", verb.options);
    if (verb.speaks_to_cluster) {
        text += options_text(kCommonTitle, common_options());
    }
    text += "\nExamples:\n";
    for (const Example& example : verb.examples) {
        text += fmt::format("  {}\n      {}\n", example.command, example.says);
    }
    return text;
}

std::string cheat_sheet(const Verb& verb) {
    std::string text = fmt::format("{}: {}\n", verb.name, verb.summary);
    for (const Example& example : verb.examples) {
        text += fmt::format("  # {}\n  {}\n", example.says, example.command);
    }
    return text;
}

std::string manual_overview() {
    std::string roff =
        roff_head("raftbus", "a replicated key-value store", "raftbus COMMAND [options]");
    roff += ".SH COMMANDS\n";
    for (const std::string_view group : verb_groups()) {
        roff += fmt::format(".SS {}\n", group);
        for (const Verb& verb : all_verbs())
            if (verb.group == group)
                roff += roff_item(fmt::format("raftbus-{}(1)", verb.name), verb.summary);
    }
    roff += roff_options("COMMON OPTIONS", common_options()) + ".SH NOTES\n";
    std::istringstream notes{std::string(kOverviewNotes)};
    for (std::string line; std::getline(notes, line);)
        roff += line.empty() ? ".PP\n" : roff_line(line);
    return roff;
}

std::string manual_for(const Verb& verb) {
    std::string roff =
        roff_head(fmt::format("raftbus-{}", verb.name), verb.summary, usage_of(verb));
    if (!verb.details.empty()) roff += ".SH DESCRIPTION\n" + roff_paragraphs(verb.details);
    roff += roff_options("OPTIONS", verb.options);
    if (verb.speaks_to_cluster) roff += roff_options("COMMON OPTIONS", common_options());
    roff += ".SH EXAMPLES\n";
    for (const Example& example : verb.examples) roff += roff_item(example.command, example.says);
    return roff + ".SH SEE ALSO\n.BR raftbus (1)\n";
}

}  // namespace raftbus::cli
