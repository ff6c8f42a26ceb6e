// SPDX-License-Identifier: MPL-2.0
// help, cheat.
#include <absl/strings/ascii.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cerrno>
#include <fstream>

#include "base/program/display.hpp"
#include "base/program/files.hpp"
#include "base/suggest.hpp"
#include "cli/help/help.hpp"
#include "cli/help/message_help.hpp"
#include "cli/shell/aliases.hpp"

namespace raftbus::cli {
namespace {

const Verb& verb_named(const std::string& name) {
    if (const Verb* verb = find_verb(name)) return *verb;
    if (const std::string option = without_aliases({name}).front(); option != name)
        throw Failure(Exit::refused, fmt::format("{} has no help page", name),
                      fmt::format("raftbus {} means raftbus {}", name, option));
    throw Failure(Exit::refused, fmt::format("unknown command {}", in_quotes(name)),
                  did_you_mean(name, verb_names(), "run raftbus help to list the commands"));
}

// Returns the subcommand that the words name, also through an alias, if it has a page of its own.
const Subcommand* subcommand_in(const std::vector<std::string>& words) {
    const Verb* verb = words.empty() ? nullptr : find_verb(words[0]);
    if (verb == nullptr || verb->subcommands.empty()) return nullptr;
    const std::vector<std::string> meant = without_aliases(words);
    // An alias may omit the default subcommand, as that of "members list" does.
    const std::vector<std::string>& named = meant.size() > 1 ? meant : words;
    return named.size() > 1 ? &subcommand_named(*verb, named[1]) : nullptr;
}

// True if the page of the command that the words name also describes their second word.
bool is_on_page_of_verb(const std::vector<std::string>& words) {
    const Verb& verb = verb_named(words[0]);
    const std::string_view alternatives = verb.synopsis.substr(0, verb.synopsis.find(' '));
    return alternatives.contains('|') && std::ranges::contains(split(alternatives, '|'), words[1]);
}

void write_manual_page(const std::string& folder, const std::string& name,
                       const std::string& roff) {
    const std::string path = folder + "/" + name + ".1";
    errno = 0;
    if (!(std::ofstream(path) << roff << std::flush))
        throw Failure(Exit::refused, with_reason("cannot write " + in_quotes(path)),
                      "--man needs an existing directory");
}

void write_manual(const std::string& folder, const std::vector<std::string>& words) {
    if (words.empty()) write_manual_page(folder, "raftbus", manual_overview());
    for (const std::string& name : words.empty() ? verb_names() : words) {
        const Verb& verb = verb_named(name);
        write_manual_page(folder, fmt::format("raftbus-{}", verb.name), manual_for(verb));
    }
}

// The singular is accepted too, as is a misspelling that is nearer to no command.
bool names_messages(const std::string& word) {
    std::vector<std::string> topics = verb_names();
    topics.emplace_back("messages");
    return find_verb(word) == nullptr &&
           nearest(absl::AsciiStrToLower(word), topics) == topics.back();
}

std::string messages_help(const Session& session) {
    const Output& output = session.output;
    const std::size_t columns =
        output.columns == 0 ? 80 : std::min<std::size_t>(output.columns, 100);
    if (session.options.words.size() > 1) return message_help(session.options.words[1], columns);
    return output.out_terminal && !session.options.on("all") ? main_messages_help(columns)
                                                             : all_messages_help(columns);
}

Exit run_help(Session& session) {
    const auto& words = session.options.words;
    if (!words.empty() && names_messages(words[0]) && !session.options.given("man")) {
        session.output.out << messages_help(session);
        return Exit::done;
    }
    const Subcommand* subcommand = session.options.given("man") ? nullptr : subcommand_in(words);
    if (words.size() > 1 && subcommand == nullptr &&
        (session.options.given("man") || !is_on_page_of_verb(words)))
        throw Failure(Exit::refused,
                      fmt::format("help expects one command; {} given", words.size()),
                      fmt::format("raftbus help {} describes all forms of that command",
                                  verb_named(words[0]).name));
    if (session.options.on("all"))
        throw Failure(Exit::refused, "--all applies only to the list of messages",
                      "use raftbus help messages --all");
    if (session.options.given("man")) {
        write_manual(session.options.text("man"), words);
        return Exit::done;
    }
    if (words.empty())
        session.output.out << overview(session.output);
    else if (subcommand != nullptr)
        session.output.out << help_for(verb_named(words[0]), *subcommand, session.output);
    else
        session.output.out << help_for(verb_named(words[0]), session.output);
    return Exit::done;
}

Exit run_cheat(Session& session) {
    const auto& words = session.options.words;
    std::vector<std::string> sheets;
    for (const std::string& name : words.empty() ? verb_names() : words)
        sheets.push_back(cheat_sheet(verb_named(name)));
    session.output.out << fmt::to_string(fmt::join(sheets, "\n"));
    return Exit::done;
}

}  // namespace

Verb help_verb() {
    return {
        .name = "help",
        .group = "Help",
        .synopsis = "[COMMAND [SUBCOMMAND] | messages [NAME]]",
        .summary = "list the commands, or describe a command or a message",
        .details =
            "raftbus help messages explains the messages that a trace shows, with their "
            "senders, receivers and fields. A terminal gets a list of the main "
            "messages, and a pipe gets all explanations.",
        .options = {{.name = "man",
                     .value = "DIR",
                     .help = "write the help as man pages into this directory"},
                    {.name = "all", .help = "messages: explain all messages on a terminal too"}},
        .examples = {{{"raftbus help", "list all commands"},
                      {"raftbus help set", "describe one command, as raftbus set --help does"},
                      {"raftbus help messages RequestVote", "explain one message of a trace"}}},
        .words_max = 2,
        .words = Words::verbs,
        .speaks_to_cluster = false,
        .run = run_help};
}

Verb cheat_verb() {
    return {.name = "cheat",
            .group = "Help",
            .synopsis = "[COMMAND]",
            .summary = "show three examples of each command",
            .examples = {{{"raftbus cheat", "show examples of all commands"},
                          {"raftbus cheat trace", "show examples of one command"},
                          {"raftbus cheat | less", "browse the examples in a pager"}}},
            .words_max = 1,
            .words = Words::verbs,
            .speaks_to_cluster = false,
            .run = run_cheat};
}

}  // namespace raftbus::cli
