// SPDX-License-Identifier: MPL-2.0
// get, scan, count: the reads.
#include <fmt/format.h>

#include "cli/commands/data/requests.hpp"
#include "cli/runner.hpp"
#include "cli/trace/traced_request.hpp"
#include "cli/verb.hpp"
#include "client/display.hpp"

namespace raftbus::cli {
namespace {

constexpr std::uint64_t kScanLimit = 1000;

const OptionSpec kMinRevision{
    .name = "min-revision", .value = "N", .help = "only keys that were last written at or after N"};
const OptionSpec kMaxRevision{.name = "max-revision",
                              .value = "N",
                              .help = "only keys that were last written at or before N"};

// In the shell a newline ends every answer, even on a pipe.
void print_value(const Session& session, const std::string& key, const Reply& reply) {
    const Output& output = session.output;
    const Value& value = reply.body["value"];
    switch (output.format_given ? output.format : Format::raw) {
        case Format::raw:
            output.out << value.text();
            if (output.out_terminal || session.runner.in_shell()) output.out << '\n';
            return;
        case Format::text:
            output.out << escaped(value.text()) << '\n';
            return;
        default:
            print_record(output,
                         {{"key", Blob{key}},
                          {"found", true},
                          {"value", value},
                          {"revision", reply.body["revision"]}},
                         "");
    }
}

Exit run_get(Session& session) {
    const std::string& key = session.options.words[0];
    Value::Map request{{"op", "GET"}, {"key", Blob{key}}};
    add_view(request, session.options);
    const Reply reply = session.options.on("trace")
                            ? traced_request(session, std::move(request), Effect::reads)
                            : session.client->call(std::move(request), Effect::reads);
    succeeded(reply);
    if (!reply.body["found"].is_true()) {
        if (session.output.format == Format::json) {
            print_record(session.output, {{"key", Blob{key}}, {"found", false}}, "");
        }
        session.output.note(fmt::format("key {} not found", in_quotes(key)));
        return Exit::answered_no;
    }
    if (!session.options.on("trace")) print_value(session, key, reply);
    return Exit::done;
}

KeyRange range_in(const Options& options) {
    return KeyRange::from(options.words.empty() ? std::nullopt : std::optional(options.words[0]),
                          options);
}

// What scan and count have in common.
Value::Map fields_of_range(const Options& options) {
    Value::Map fields;
    add_view(fields, options);
    if (const auto least = options.number("min-revision"))
        fields.emplace_back("min_revision", *least);
    if (const auto most = options.number("max-revision"))
        fields.emplace_back("max_revision", *most);
    return fields;
}

void print_items(const Output& output, const Value::List& items, bool keys_only) {
    if (output.list_format() == Format::text || output.list_format() == Format::raw) {
        for (const Value& item : items) {
            output.out << escaped(item[0].text());
            if (!keys_only) output.out << '\t' << escaped(item[1].text());
            output.out << '\n';
        }
        return;
    }
    Records records{{"key", "value", "revision"}, {}};
    if (keys_only) records.columns = {"key", "revision"};
    for (const Value& item : items) {
        if (keys_only)
            records.rows.push_back({item[0], item[2]});
        else
            records.rows.push_back({item[0], item[1], item[2]});
    }
    print_list(output, records);
}

Exit run_scan(Session& session) {
    const Options& options = session.options;
    const std::uint64_t limit = options.number("limit").value_or(kScanLimit);
    Value::Map fields = fields_of_range(options);
    if (options.on("keys-only")) fields.emplace_back("keys_only", true);
    if (options.on("reverse")) fields.emplace_back("reverse", true);
    ScanItems scan(*session.client, range_in(options), std::move(fields), limit);
    Value::List items;
    for (; scan.item(); scan.next()) items.push_back(*scan.item());
    print_items(session.output, items, options.on("keys-only"));
    if (scan.more()) {
        session.output.note(
            fmt::format("there are more than {} keys; raise --limit to see them", limit));
    }
    return Exit::done;
}

Exit run_count(Session& session) {
    Value::Map request = fields_of_range(session.options);
    request.emplace_back("op", "COUNT");
    range_in(session.options).add_to(request, *session.client);
    const Value reply = succeeded(session.client->call(std::move(request), Effect::reads)).body;
    print_record(session.output, {{"count", reply["count"]}, {"at", reply["at"]}},
                 std::to_string(reply["count"].number()));
    return Exit::done;
}

}  // namespace

Verb get_verb() {
    return {.name = "get",
            .group = "Data",
            .synopsis = "KEY",
            .summary = "read a value",
            .details =
                "Prints the value's bytes unchanged, with a newline only on a terminal. -o text "
                "escapes what is not printable.\n"
                "Exit 1: the key does not exist.",
            .options = {kConsistency,
                        kAt,
                        {.name = "trace",
                         .value = "",
                         .help = "show the path of the read through all actors and nodes"}},
            .examples = {{{"raftbus get colour", "print the value"},
                          {"raftbus get colour -o json", "the value with its revision"},
                          {"raftbus get colour --consistency local -e :7248",
                           "read from one node, without asking the others"}}},
            .words_min = 1,
            .words_max = 1,
            .words = Words::keys,
            .run = run_get};
}

Verb scan_verb() {
    return {.name = "scan",
            .group = "Data",
            .synopsis = "[PREFIX]",
            .summary = "list keys in order",
            .details =
                "Without PREFIX or a range, lists all keys. Text output has one line per key: key, "
                "tab, value. All keys are read as of one revision, however many there are.",
            .options = {kStart,
                        kEnd,
                        {.name = "limit",
                         .value = "N",
                         .help = "maximum number of keys (default 1000)"},
                        {.name = "keys-only", .value = "", .help = "leave out the values"},
                        {.name = "reverse", .value = "", .help = "begin with the last key"},
                        kMinRevision,
                        kMaxRevision,
                        kAt,
                        kConsistency},
            .examples = {{{"raftbus scan user/", "all keys that begin with user/"},
                          {"raftbus scan --start a --end n --limit 10",
                           "the first ten keys of a range"},
                          {"raftbus scan -o json | jq '.[].key'", "the keys, in a script"}}},
            .words_max = 1,
            .words = Words::keys,
            .run = run_scan};
}

Verb count_verb() {
    return {.name = "count",
            .group = "Data",
            .synopsis = "[PREFIX]",
            .summary = "count keys",
            .details =
                "Without PREFIX or a range, counts all keys. The count is exact as of one "
                "revision, and does not block writes.",
            .options = {kStart, kEnd, kMinRevision, kMaxRevision, kAt, kConsistency},
            .examples = {{{"raftbus count user/", "count the keys that begin with user/"},
                          {"raftbus count --min-revision 1044",
                           "count the keys written since revision 1044"},
                          {"raftbus count jobs/ --at 1043", "count the keys as of revision 1043"}}},
            .words_max = 1,
            .words = Words::keys,
            .run = run_count};
}

}  // namespace raftbus::cli
