// SPDX-License-Identifier: MPL-2.0
#include "cli/help/help.hpp"

#include <absl/strings/str_replace.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <sstream>

#include "base/program/display.hpp"

namespace raftbus::cli {
namespace {

constexpr std::size_t kOptionColumns = 26;
constexpr std::size_t kCommandColumns = 28;
constexpr std::size_t kLineColumns = 100;
constexpr std::size_t kLeastLineColumns = 50;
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

// The width for which a text is laid out.
struct HelpLayout {
    explicit HelpLayout(const Output& output)
        : on_terminal(output.columns > 0),
          columns(on_terminal ? std::clamp(output.columns, kLeastLineColumns, kLineColumns)
                              : kLineColumns),
          rows(output.rows) {}

    // True if the text and the next prompt fit the screen, or if there is no screen.
    bool fits(std::string_view text) const {
        return rows == 0 || static_cast<std::size_t>(std::ranges::count(text, '\n')) < rows;
    }

    // Breaks the text between words; lines after the first begin with `indent` blanks.
    std::string wrapped(std::string_view text, std::size_t indent) const {
        std::string lines;
        std::size_t at = indent;
        while (!text.empty()) {
            const std::size_t end = std::min(text.find(' '), text.size());
            const std::string_view word = text.substr(0, end);
            if (at > indent && at + 1 + width(word) > columns) {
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

    // Keeps the blanks of a line that was laid out by hand. Only a terminal makes it wrap.
    std::string preformatted(std::string_view line, std::size_t indent) const {
        if (!on_terminal) return std::string(line);
        return fmt::to_string(fmt::join(wrapped_lines(line, columns, indent), "\n"));
    }

    // Wraps each line on its own. Lines that begin with a blank are examples or tables.
    std::string paragraphs(std::string_view text) const {
        constexpr std::size_t kContinued = 6;
        std::string lines;
        std::istringstream stream{std::string(text)};
        for (std::string line; std::getline(stream, line);) {
            lines += line.starts_with(' ') ? preformatted(line, kContinued) : wrapped(line, 0);
            lines += '\n';
        }
        return lines;
    }

    // The text begins in column `indent`. It moves to the next line if `left` does not leave `gap`
    // blanks.
    std::string two_columns(const std::string& left, std::string_view text, std::size_t indent,
                            std::size_t gap) const {
        const bool beside = width(left) + gap <= indent;
        return (beside ? padded(left, indent)
                       : preformatted(left, indent / 2) + "\n" + std::string(indent, ' ')) +
               wrapped(text, indent) + "\n";
    }

    std::string options_text(std::string_view title, const std::vector<OptionSpec>& specs) const {
        if (specs.empty()) return {};
        std::string text = fmt::format("\n{}:\n", title);
        for (const OptionSpec& spec : specs) {
            const std::string letter =
                spec.letter != 0 ? fmt::format("-{}, ", spec.letter) : "    ";
            const std::string value = spec.value.empty() ? "" : fmt::format(" {}", spec.value);
            text += two_columns(fmt::format("  {}--{}{}", letter, spec.name, value), spec.help,
                                kOptionColumns + 4, 2);
        }
        return text;
    }

    bool on_terminal;
    std::size_t columns;
    std::size_t rows;  // 0 unless the text is for a terminal
};

std::string common_option_names() {
    std::vector<std::string_view> names;
    for (const OptionSpec& spec : common_options()) names.push_back(spec.name);
    return fmt::format("Common options: --{}", fmt::join(names, ", --"));
}

// Options go before a --: what follows it belongs to another program.
std::string usage_of(const Verb& verb) {
    constexpr std::string_view kOptions = " [options]";
    std::string usage = fmt::format("raftbus {}", verb.name);
    if (!verb.synopsis.empty()) usage += fmt::format(" {}", verb.synopsis);
    return usage.insert(std::min(usage.find(" -- "), usage.size()), kOptions);
}

std::string subcommands_text(const Verb& verb, const HelpLayout& layout) {
    std::string text = verb.subcommands.empty() ? "" : "\nSubcommands:\n";
    for (const Subcommand& one : verb.subcommands)
        text += layout.two_columns(fmt::format("  {} {}", one.name, one.synopsis), one.summary,
                                   kCommandColumns, 1);
    return text;
}

std::vector<std::string_view> verb_groups() {
    std::vector<std::string_view> groups;
    for (const Verb& verb : all_verbs()) {
        if (!std::ranges::contains(groups, verb.group)) groups.push_back(verb.group);
    }
    return groups;
}

// One line of text for roff, which takes a backslash, and a dot or quote in front, for commands.
std::string roff_line(std::string_view text) {
    const std::string line = absl::StrReplaceAll(
        std::string(text), {{"\\", "\\e"}, {"`", "\\(ga"}, {"'", "\\(aq"}, {"-", "\\-"}});
    return "\\&" + line + "\n";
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

constexpr std::string_view kOverviewTitle = "raftbus: a replicated key-value store\n\n";

// Describes the commands that a new user needs, and names all others. It fits 80x24.
std::string short_overview(const HelpLayout& layout) {
    constexpr std::size_t kNameColumns = 17;
    std::string text = fmt::format("{}Usage: raftbus COMMAND [options]\n", kOverviewTitle);
    const auto add = [&](const std::string& usage, std::string_view summary) {
        text += layout.two_columns("  " + usage, summary, kNameColumns, 1);
    };
    for (const std::string_view name : {"set", "get", "no-op", "status", "log", "top"}) {
        const Verb& verb = *find_verb(name);
        add(fmt::format("{} {}", verb.name, verb.synopsis), verb.summary);
    }
    const Verb& trace = *find_verb("trace");
    add("trace", trace.summary);
    add("trace why", subcommand_named(trace, "why").summary);
    text += '\n';
    for (const std::string_view group : verb_groups()) {
        std::vector<std::string_view> names;
        for (const Verb& verb : all_verbs())
            if (verb.group == group) names.push_back(verb.name);
        text += layout.two_columns(fmt::format("{}:", group), fmt::to_string(fmt::join(names, " ")),
                                   kNameColumns - 4, 1);
    }
    return text + layout.paragraphs(
                      "\nRun raftbus help COMMAND for details, raftbus cheat COMMAND for examples, "
                      "or raftbus help | less for all summaries, common options and exit codes.");
}

}  // namespace

std::string overview(const Output& output) {
    const HelpLayout layout(output);
    std::string text = fmt::format(
        "{}Usage: raftbus COMMAND [options]        Without a command, raftbus opens a shell on a "
        "terminal.\n",
        kOverviewTitle);
    for (const std::string_view group : verb_groups()) {
        text += fmt::format("\n{}:\n", group);
        for (const Verb& verb : all_verbs()) {
            if (verb.group == group)
                text += layout.two_columns(fmt::format("  {} {}", verb.name, verb.synopsis),
                                           verb.summary, kCommandColumns, 1);
        }
    }
    text += layout.options_text(kCommonTitle, common_options());
    text += kOverviewNotes;
    return layout.fits(text) && layout.columns == kLineColumns ? text : short_overview(layout);
}

std::string help_for(const Verb& verb, const Output& output) {
    constexpr std::string_view kUsage = "Usage: ";
    constexpr std::size_t kExampleIndent = 6;
    const HelpLayout layout(output);
    std::string head =
        fmt::format("{}{}\n\n{}\n", kUsage, layout.wrapped(usage_of(verb), kUsage.size()),
                    layout.preformatted(verb.summary, 0));
    head += subcommands_text(verb, layout);
    const std::string outline = head;
    if (!verb.details.empty()) head += "\n" + layout.paragraphs(verb.details);
    head += layout.options_text("Options", verb.options);
    // A command stays on one line, so that it can be copied.
    std::string examples = "\nExamples:\n";
    for (const Example& example : verb.examples) {
        if (example.command.empty()) continue;
        const std::string says = std::string(kExampleIndent, ' ') + std::string(example.says);
        examples +=
            fmt::format("  {}\n{}\n", example.command, layout.preformatted(says, kExampleIndent));
    }
    const std::string common =
        verb.speaks_to_cluster ? layout.options_text(kCommonTitle, common_options()) : "";
    if (layout.fits(head + common + examples)) return head + common + examples;
    std::string text = head + (common.empty() ? "" : layout.paragraphs(common_option_names()));
    text += examples;
    if (layout.fits(text)) return text;
    if (!verb.subcommands.empty())
        return outline + layout.paragraphs(fmt::format(
                             "\nRun raftbus help {0} SUBCOMMAND for options and examples, or "
                             "raftbus help {0} | less for the whole page.",
                             verb.name));
    // The top of the page scrolls away, so the page repeats the usage at its end.
    return fmt::format(
        "{}\n{}{}\n{}", text, kUsage, layout.wrapped(usage_of(verb), kUsage.size()),
        layout.paragraphs(fmt::format(
            "To read this page from its start, run raftbus help {} | less.", verb.name)));
}

std::string help_for(const Verb& verb, const Subcommand& subcommand, const Output& output) {
    const std::string name = fmt::format("{} {}", verb.name, subcommand.name);
    Verb page = verb;
    page.name = name;
    page.synopsis = subcommand.synopsis;
    page.summary = subcommand.summary;
    page.details = subcommand.details;
    page.subcommands = {};
    page.examples = subcommand.examples;
    const std::vector<std::string> refused = split(subcommand.without, ' ');
    std::erase_if(page.options, [&](const OptionSpec& spec) {
        return std::ranges::contains(refused, spec.name) ||
               (subcommand.only && !std::ranges::contains(split(*subcommand.only, ' '), spec.name));
    });
    return help_for(page, output);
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
    if (!verb.subcommands.empty()) roff += ".SH SUBCOMMANDS\n";
    for (const Subcommand& one : verb.subcommands)
        roff += roff_item(fmt::format("{} {}", one.name, one.synopsis), one.summary) +
                roff_paragraphs(one.details);
    roff += roff_options("OPTIONS", verb.options);
    if (verb.speaks_to_cluster) roff += roff_options("COMMON OPTIONS", common_options());
    roff += ".SH EXAMPLES\n";
    for (const Example& example : verb.examples) roff += roff_item(example.command, example.says);
    return roff + ".SH SEE ALSO\n.BR raftbus (1)\n";
}

}  // namespace raftbus::cli
