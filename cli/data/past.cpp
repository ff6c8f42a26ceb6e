// SPDX-License-Identifier: MPL-2.0
// history, diff: the commands that show what keys held before.
#include <fmt/format.h>

#include "base/program/display.hpp"
#include "cli/data/differences.hpp"
#include "cli/data/requests.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::cli {
namespace {

// Adds the key's newest changes to `records`, and returns the last reply. A reply can end early
// because of its size.
Value read_changes(Session& session, const std::string& key, Records& records) {
    const std::uint64_t limit =
        session.options.number("limit").value_or(session.output.out_terminal ? 100 : UINT64_MAX);
    for (;;) {
        client::History request{.get = get_from(session.options, key),
                                .limit = limit - records.rows.size()};
        if (!records.rows.empty())
            request.get.as_of = LogIndex(records.rows.back()[0].number() - 1);
        Value reply = session.client->ask(request);
        records.add_rows(reply[Field::events]);
        if (!reply[Field::more].is_true() || reply[Field::events].list().empty() ||
            records.rows.size() >= limit)
            return reply;
    }
}

Exit run_history(Session& session) {
    const std::string& key = session.options.words[0];
    Records records{{"revision", "event", "value"}, {}};
    const Value reply = read_changes(session, key, records);
    if (!records.rows.empty() || session.output.format == Format::json)
        print_list(session.output, records);
    if (reply[Field::more].is_true())
        session.output.note("there are older changes: raise --limit, or continue with --at");
    else if (reply[Field::first].number() > 1)
        session.output.note(
            fmt::format("changes up to revision {} are not retained; the setting history "
                        "determines how much is kept (raftbus config --help)",
                        reply[Field::first].number()));
    if (!records.rows.empty()) return Exit::done;
    session.output.note(fmt::format("no change of key {} is known", in_quotes(key)));
    return Exit::answered_no;
}

Exit run_diff(Session& session) {
    const auto& words = session.options.words;
    const auto to =
        words.size() > 1 ? std::optional(positive_from("revision", words[1])) : std::nullopt;
    print_differences(session.output,
                      differences(session, positive_from("revision", words[0]), to));
    return Exit::done;
}

}  // namespace

Verb history_verb() {
    return {
        .name = "history",
        .group = "Data",
        .synopsis = "KEY",
        .summary = "list the changes to a key, newest first",
        .details =
            "The list covers the history that the nodes retain (see raftbus config set "
            "history, or the node option --history). If history is disabled, the list contains "
            "only the current value.\nExit code 1: no change to the key was found.",
        .options = {{.name = "limit",
                     .value = "N",
                     .help =
                         "maximum number of changes (default: 100 on a terminal, otherwise all)"},
                    {.name = "at", .value = "REVISION", .help = "omit changes after this revision"},
                    kConsistency},
        .examples = {{{"raftbus history colour", "list the values that the key has held"},
                      {"raftbus history colour --limit 2", "list the last two changes"},
                      {"raftbus history colour -o json | jq '.[].revision'",
                       "print only the revisions"}}},
        .words_min = 1,
        .words_max = 1,
        .words = Words::keys,
        .run = run_history};
}

Verb diff_verb() {
    return {.name = "diff",
            .group = "Data",
            .synopsis = "REVISION [REVISION]",
            .summary = "list the keys that differ between two revisions",
            .details =
                "The second revision defaults to the current revision. History must be enabled. "
                "The command reads all keys at both revisions; use --prefix to read fewer keys.",
            .options = {kOnlyPrefix},
            .examples = {{{"raftbus diff 1043", "list the changes since revision 1043"},
                          {"raftbus diff 1043 1050 --prefix config/",
                           "compare two revisions under a prefix"},
                          {"raftbus diff 1043 -o json | jq '.[].key'", "print only the keys"}}},
            .words_min = 1,
            .words_max = 2,
            .run = run_diff};
}

}  // namespace raftbus::cli
