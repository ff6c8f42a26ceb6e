// SPDX-License-Identifier: MPL-2.0
// watch: the changes of a key or a prefix, as they happen.

#include "base/program/display.hpp"
#include "base/program/json.hpp"
#include "cli/verb.hpp"
#include "clients/cpp/blocking/watch_feed.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::cli {
namespace {

blocking::WatchTarget target_from(const Options& options) {
    const bool prefix = options.given("prefix");
    if (prefix == !options.words.empty())
        throw Failure(Exit::refused, "watch needs either a key or --prefix",
                      "for example: raftbus watch colour, or raftbus watch --prefix user/; "
                      "--prefix '' watches all keys");
    if (!prefix && options.words[0].empty())
        throw Failure(Exit::refused, "the key is empty", "--prefix '' watches all keys");
    blocking::WatchTarget target{prefix ? options.text("prefix") : options.words[0], prefix,
                                 options.number("from")};
    target.only = choice_named<WatchOnly>(options.text("only"), kWatchOnlyNames).value();
    target.previous = options.on("prev");
    return target;
}

void print_change(const Output& output, const Value& reply, bool previous) {
    const bool set = reply[Field::event].text() == "set";
    if (output.format == Format::json) {
        Value::Map record{{"revision", reply[Field::revision]},
                          {"event", reply[Field::event]},
                          {"key", reply[Field::key]}};
        if (set) record.emplace_back("value", reply[Field::value]);
        if (previous) record.emplace_back("previous", reply[Field::previous]);
        if (!reply[Field::traceparent].empty())
            record.emplace_back("traceparent", reply[Field::traceparent]);
        output.out << to_json(record) << '\n';
    } else {
        output.out << reply[Field::revision].number() << '\t' << reply[Field::event].text() << '\t'
                   << escaped(reply[Field::key].text());
        if (set) output.out << '\t' << escaped(reply[Field::value].text());
        if (!reply[Field::previous].empty())
            output.out << "\twas " << escaped(reply[Field::previous][Field::value].text());
        output.out << '\n';
    }
    output.out.flush();
}

Exit run_watch(Session& session) {
    const std::uint64_t most = session.options.number("count").value_or(UINT64_MAX);
    blocking::WatchFeed feed(*session.client, target_from(session.options),
                             [&](std::string_view text) { session.output.note(text); });
    for (std::uint64_t shown = 0; shown < most && session.output.out; ++shown)
        print_change(session.output,
                     feed.next(blocking::WatchFeed::Clock::time_point::max()).value(),
                     session.options.on("prev"));
    return Exit::done;
}

}  // namespace

Verb watch_verb() {
    return {
        .name = "watch",
        .group = "Inspection",
        .synopsis = "KEY",
        .summary = "stream the changes to a key or prefix",
        .details =
            "Prints one line per change, with tab-separated fields: revision, event (set, delete "
            "or expire), key and, for a set, value. If a node fails, the watch resumes on another "
            "node without gaps or duplicates. --from starts at a past revision, which must still "
            "be in the node's log or history. The command runs until Ctrl-C, or until it has "
            "printed -n "
            "changes.",
        .options = {{.name = "prefix",
                     .value = "PREFIX",
                     .help = "watch all keys with this prefix instead of KEY; '' for all keys"},
                    {.name = "from",
                     .value = "REVISION",
                     .help = "first revision to show (default: only new changes)"},
                    {.name = "prev", .help = "also show each key's previous value"},
                    {.name = "only",
                     .value = "EVENT",
                     .help = "show only sets, or only deletes and expirations",
                     .choices = "set|delete"},
                    {.name = "count",
                     .value = "N",
                     .help = "stop after this many changes",
                     .letter = 'n'}},
        .examples = {{{"raftbus watch colour", "watch one key"},
                      {"raftbus watch --prefix user/ -o json | jq .key",
                       "print the keys that change under a prefix"},
                      {"raftbus watch --prefix '' --from 1044",
                       "show all changes since a revision"}}},
        .words_max = 1,
        .words = Words::keys,
        .runs_long = true,
        .run = run_watch};
}

}  // namespace raftbus::cli
