// SPDX-License-Identifier: MPL-2.0
// get, exists, ttl, scan, count: the reads.
#include <fmt/format.h>

#include "base/program/display.hpp"
#include "cli/data/requests.hpp"
#include "cli/observe/traced_request.hpp"
#include "cli/runner.hpp"
#include "cli/verb.hpp"
#include "messages/protocol/field.hpp"
#include "observe/page/listing.hpp"

namespace raftbus::cli {
namespace {

constexpr std::uint64_t kTerminalScanLimit = 1000;

const OptionSpec kMinRevision{.name = "min-revision",
                              .value = "N",
                              .help = "select keys last written at or after revision N"};
const OptionSpec kMaxRevision{.name = "max-revision",
                              .value = "N",
                              .help = "select keys last written at or before revision N"};

// Copies the reply's TTL fields.
Value::Map with_ttl_of(const Value& reply, Value::Map record) {
    for (const auto& field : std::get<Value::Map>(reply.data))
        if (field.first == "ttl_ms" || field.first == "lease") record.push_back(field);
    return record;
}

Exit not_found(const Session& session, const std::string& key) {
    if (session.output.format == Format::json)
        print_record(session.output, {{"key", Blob{key}}, {"found", false}}, "");
    session.output.note(fmt::format("key {} not found", in_quotes(key)));
    return Exit::answered_no;
}

// In the shell a newline ends every answer, even on a pipe.
void print_value(const Session& session, const std::string& key, const Value& reply) {
    const Output& output = session.output;
    const Value& value = reply[Field::value];
    switch (output.format_given ? output.format : Format::raw) {
        case Format::raw:
            if (output.out_terminal && !output.format_given)
                output.out << with_control_escapes(value.text(), "\t\n");
            else
                output.out << value.text();
            if (output.out_terminal || session.runner.in_shell()) output.out << '\n';
            return;
        case Format::text:
            output.out << escaped(value.text()) << '\n';
            return;
        default:
            print_record(output,
                         with_ttl_of(reply, {{"key", Blob{key}},
                                             {"found", true},
                                             {"value", value},
                                             {"revision", reply[Field::revision]}}),
                         "");
    }
}

Exit run_get(Session& session) {
    const std::string& key = session.options.words[0];
    client::Get request = get_from(session.options, key);
    request.with_ttl = session.output.format == Format::json && !request.as_of;
    const Value reply = session.client->ask(request);
    if (!reply[Field::found].is_true()) return not_found(session, key);
    // The headline of a trace has only the beginning of a long value.
    if (!session.options.on("trace") || reply[Field::value].text().size() > kTracedValueColumns)
        print_value(session, key, reply);
    return Exit::done;
}

// "59.874s", which --ttl accepts, followed by the lease if there is one.
std::string ttl_text(const Value& reply) {
    const std::uint64_t ms = reply[Field::ttl_ms].number(), lease = reply[Field::lease].number();
    if (ms == 0) return "no expiry";
    return fmt::format("{}.{:03}s{}", ms / 1000, ms % 1000,
                       lease ? fmt::format(" lease {}", lease) : "");
}

Exit run_ttl(Session& session) {
    const std::string& key = session.options.words[0];
    client::Get get = get_from(session.options, key);
    get.with_ttl = true;
    const Value reply = session.client->ask(get);
    if (!reply[Field::found].is_true()) return not_found(session, key);
    print_record(session.output, with_ttl_of(reply, {{"key", Blob{key}}, {"found", true}}),
                 ttl_text(reply));
    return Exit::done;
}

KeyRange range_in(const Options& options) {
    return KeyRange::from(options.words.empty() ? std::nullopt : std::optional(options.words[0]),
                          options);
}

// What scan and count have in common. The caller sets the keys.
client::Scan scan_from(const Options& options) {
    return {.keys = {},
            .consistency = consistency_from(options),
            .as_of = LogIndex(positive_option(options, "at")),
            .min_revision = options.number("min-revision").value_or(0),
            .max_revision = options.number("max-revision").value_or(UINT64_MAX)};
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

// Explains an empty result if the prefix looks like a glob pattern.
void hint_if_pattern(const Session& session) {
    if (session.options.words.empty()) return;
    const std::string& prefix = session.options.words[0];
    const std::size_t wildcard = prefix.find_first_of("*?");
    if (wildcard == std::string::npos) return;
    session.output.note(fmt::format("{} is a prefix, not a pattern; try {}", in_quotes(prefix),
                                    in_quotes(prefix.substr(0, wildcard))));
}

Exit run_sorted_scan(Session& session, client::Scan scan, std::uint64_t limit) {
    const KeyRange range = range_in(session.options);
    scan.keys = range.span();
    scan.limit = limit;
    scan.keys_only = true;
    scan.sort = choice_named<SortBy>(session.options.text("sort"), kSortByNames);
    scan.with_version = scan.sort != SortBy::revision;
    const Value page = session.client->ask(scan);
    if (page[Field::more].is_true() && !session.output.out_terminal &&
        page[Field::items].list().size() < limit)
        throw Failure(Exit::refused,
                      fmt::format("--sort can print only the first {} keys, but there are more",
                                  page[Field::items].list().size()),
                      fmt::format("pass --limit {}, or choose a smaller range",
                                  page[Field::items].list().size()));
    print_items(session.output, page[Field::items].list(), true);
    if (page[Field::more].is_true())
        session.output.note(fmt::format("these are the first {} keys; more follow",
                                        page[Field::items].list().size()));
    return Exit::done;
}

// A folder is listed like a key that has no revision.
Exit run_level_scan(Session& session, client::Scan scan, std::uint64_t limit) {
    for (const std::string_view name : {"start", "end", "reverse", "sort"})
        if (session.options.given(name))
            throw Failure(Exit::refused, fmt::format("--one-level cannot be used with --{}", name),
                          "it lists the names below a prefix in ascending order");
    scan.keys_only = true;
    const auto read = [&](const client::Scan& part) {
        scan.keys = part.keys;
        scan.limit = part.limit;
        Value reply = session.client->ask(scan);
        if (!scan.as_of) scan.as_of = LogIndex(reply[Field::at].number());
        return reply;
    };
    const Blob prefix{session.options.word(0)};
    const Format format = session.output.list_format();
    Value::List items;
    Value next = prefix;
    std::uint64_t listed = 0;
    while (!next.empty() && listed < limit && session.output.out) {
        constexpr std::uint64_t kPageRows = 1000;
        const observe::page::ListedPage page =
            observe::page::list_rows(read, Value::Map{{"prefix", prefix}, {"start", next}},
                                     {.rows = std::min(limit - listed, kPageRows)});
        for (const observe::page::ListedRow& row : page.rows)
            items.emplace_back(Value::List{Blob{row.name}, Value(),
                                           row.count > 0 ? Value() : Value(row.revision)});
        if (format == Format::text) print_items(session.output, std::exchange(items, {}), true);
        listed += page.rows.size();
        next = page.next;
    }
    if (listed == 0) hint_if_pattern(session);
    print_items(session.output, items, true);
    if (!next.empty() && listed == limit)
        session.output.note(
            fmt::format("these are the first {} names; raise --limit to see more", limit));
    return Exit::done;
}

Exit run_scan(Session& session) {
    const Options& options = session.options;
    const std::uint64_t limit = options.number("limit").value_or(
        session.output.out_terminal ? kTerminalScanLimit : UINT64_MAX);
    client::Scan request = scan_from(options);
    request.keys_only = options.on("keys-only");
    request.reverse = options.on("reverse");
    if (options.on("one-level")) return run_level_scan(session, request, limit);
    if (options.given("sort")) return run_sorted_scan(session, request, limit);
    ScanItems scan(*session.client, range_in(options), request, limit);
    if (!scan.item()) hint_if_pattern(session);
    // A table and a JSON array need all keys. Lines need only a page of memory.
    const Format format = session.output.list_format();
    const bool has_lines = format == Format::text || format == Format::raw;
    Value::List items;
    for (; scan.item() && session.output.out; scan.next()) {
        items.push_back(*scan.item());
        if (has_lines) print_items(session.output, std::exchange(items, {}), request.keys_only);
    }
    print_items(session.output, items, request.keys_only);
    if (scan.more()) {
        session.output.note(
            fmt::format("there are more than {} keys; raise --limit to see them", limit));
    }
    return Exit::done;
}

Exit run_count(Session& session) {
    client::Count request{scan_from(session.options)};
    const KeyRange range = range_in(session.options);
    request.scan.keys = range.span();
    const Value reply = session.client->ask(request);
    if (reply[Field::count].number() == 0) hint_if_pattern(session);
    print_record(session.output, {{"count", reply[Field::count]}, {"at", reply[Field::at]}},
                 std::to_string(reply[Field::count].number()));
    return Exit::done;
}

Exit run_exists(Session& session) {
    const Blob key{session.options.words[0]};
    const bool found =
        session.client->ask(get_from(session.options, key.bytes))[Field::found].is_true();
    print_record(session.output, {{"key", key}, {"found", found}}, found ? "1" : "0");
    return found ? Exit::done : Exit::answered_no;
}

}  // namespace

Verb get_verb() {
    return {.name = "get",
            .group = "Data",
            .synopsis = "KEY",
            .summary = "print the value of a key",
            .details =
                "Prints the bytes of the value unchanged. On a terminal, adds a newline, and "
                "escapes control characters unless -o raw is given. "
                "With -o text, unprintable bytes are escaped. With -o json, the output also has "
                "the revision and, unless --at is given, the remaining time to live and the "
                "lease.\n"
                "Exit code 1: the key does not exist.",
            .options = {kConsistency, kAt},
            .examples = {{{"raftbus get colour", "print the value"},
                          {"raftbus get colour -o json",
                           "print the value with its revision, time to live and lease"},
                          {"raftbus get colour --consistency local -e :7248",
                           "read from one node, which may return a stale value"}}},
            .words_min = 1,
            .words_max = 1,
            .words = Words::keys,
            .has_raw_output = true,
            .run = run_get};
}

Verb ttl_verb() {
    return {.name = "ttl",
            .group = "Data",
            .synopsis = "KEY",
            .summary = "print the remaining time to live (TTL) and the lease of a key",
            .details =
                "Prints the remaining time in seconds, or \"no expiry\". For a key that is "
                "attached to a lease, prints the lease's remaining time and its ID. With -o json, "
                "the fields ttl_ms and lease are null if they do not apply.\n"
                "Exit code 1: the key does not exist.",
            .options = {kConsistency},
            .examples = {{{"raftbus ttl lock", "print the time until the key expires"},
                          {"raftbus ttl lock -o json", "print the time in milliseconds, as JSON"},
                          {"raftbus ttl lock --consistency local",
                           "read from one node, which may miss a recent renewal"}}},
            .words_min = 1,
            .words_max = 1,
            .words = Words::keys,
            .run = run_ttl};
}

Verb scan_verb() {
    return {
        .name = "scan",
        .group = "Data",
        .synopsis = "[PREFIX]",
        .summary = "list keys in order",
        .details =
            "Without PREFIX or a range, lists all keys. Text output has one line per key, with "
            "a tab between the key and the value. All keys are read at the same revision, "
            "even if the scan needs several requests.",
        .options = {kStart,
                    kEnd,
                    {.name = "limit",
                     .value = "N",
                     .help = "maximum number of keys (default: 1000 on a terminal, otherwise all)"},
                    {.name = "keys-only", .help = "print the keys without their values"},
                    {.name = "one-level",
                     .help = "list each name only up to the next / after PREFIX, so that one line "
                             "stands for a whole folder; prints no values"},
                    {.name = "reverse", .help = "list the keys in descending order"},
                    {.name = "sort",
                     .value = "BY",
                     .help = "order up to 1000 keys by their last write (revision), creation "
                             "(created) or number of writes (version); prints no values",
                     .choices = "revision|created|version"},
                    kMinRevision,
                    kMaxRevision,
                    kAt,
                    kConsistency},
        .examples = {{{"raftbus scan user/", "list all keys with the prefix user/"},
                      {"raftbus scan --start a --end n --limit 10",
                       "list the first ten keys of a range"},
                      {"raftbus scan -o json | jq '.[].key'", "extract the keys in a script"}}},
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
                "Without PREFIX or a range, counts all keys. The count is exact at one revision, "
                "and counting does not block writes.",
            .options = {kStart, kEnd, kMinRevision, kMaxRevision, kAt, kConsistency},
            .examples = {{{"raftbus count user/", "count the keys with the prefix user/"},
                          {"raftbus count --min-revision 1044",
                           "count the keys written since revision 1044"},
                          {"raftbus count jobs/ --at 1043", "count the keys at revision 1043"}}},
            .words_max = 1,
            .words = Words::keys,
            .run = run_count};
}

Verb exists_verb() {
    return {.name = "exists",
            .group = "Data",
            .synopsis = "KEY",
            .summary = "check whether a key exists",
            .details =
                "Prints 1 if the key exists, and 0 otherwise.\n"
                "Exit code 1: the key does not exist.",
            .options = {kConsistency, kAt},
            .examples = {{{"raftbus exists colour", "print 1 or 0"},
                          {"raftbus exists colour >/dev/null && echo yes", "test in a script"},
                          {"raftbus exists colour --at 1043", "check a past revision"}}},
            .words_min = 1,
            .words_max = 1,
            .words = Words::keys,
            .run = run_exists};
}

}  // namespace raftbus::cli
