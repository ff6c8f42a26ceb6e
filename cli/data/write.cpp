// SPDX-License-Identifier: MPL-2.0
// set, delete, increment, append, no-op: the writes.
#include <fmt/format.h>

#include <charconv>

#include "base/program/display.hpp"
#include "base/program/progress.hpp"
#include "cli/data/requests.hpp"
#include "cli/data/write_series.hpp"
#include "cli/verb.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::cli {
namespace {

const OptionSpec kIfRevision{
    .name = "if-revision",
    .value = "N",
    .help = "write only if the key is at this revision; 0 means that the key must not exist"};
const OptionSpec kIfValue{
    .name = "if-value", .value = "VALUE", .help = "write only if the key has this value"};
const OptionSpec kIfValueFile{.name = "if-value-file",
                              .value = "FILE",
                              .help = "write only if the key's value equals this file"};
const OptionSpec kPrevious{.name = "prev", .help = "also print the key's previous value"};

// Owns the value that a client::Condition points to.
struct GivenCondition {
    std::optional<std::uint64_t> revision;
    std::optional<std::string> value;

    client::Condition view() const { return {revision, value}; }
};

GivenCondition condition_from(const Options& options) {
    const auto revision = options.number("if-revision");
    if (revision && options.on("if-absent")) {
        throw Failure(Exit::refused, "--if-revision and --if-absent cannot be used together",
                      "--if-absent means --if-revision 0");
    }
    GivenCondition condition{options.on("if-absent") ? 0 : revision};
    if (options.given("if-value") && options.given("if-value-file"))
        throw Failure(Exit::refused, "--if-value and --if-value-file cannot be used together",
                      "give only one of them");
    if (options.text("if-value-file") == "-" && options.text("file") == "-")
        throw Failure(Exit::refused, "--file and --if-value-file cannot both read stdin",
                      "name a file for one of them");
    if (const Setting* value = options.find("if-value"))
        condition.value = value_from(options, value->value, "--if-value-file");
    if (const Setting* file = options.find("if-value-file"))
        condition.value = value_in_file(file->value);
    return condition;
}

// Prints the reply's fields: as text, the revision and `more`, then the previous value if there is
// one.
void print_written(const Session& session, const Value& reply, const std::string& more = {}) {
    if (session.options.on("trace")) return;
    Value::Map record = std::get<Value::Map>(reply.data);
    std::erase_if(record, [](const auto& field) { return field.first == "id"; });
    std::string line = fmt::format("OK revision {}{}", reply[Field::revision].number(), more);
    if (const Value& previous = reply[Field::previous]; !previous.empty())
        line += fmt::format("\nwas {} at revision {}", in_quotes(previous[Field::value].text()),
                            previous[Field::revision].number());
    print_record(session.output, record, line);
}

Exit run_set(Session& session) {
    const Options& options = session.options;
    if (options.on("keep-ttl") &&
        (options.given("ttl") || options.given("lease") || options.on("sequence")))
        throw Failure(Exit::refused, "--keep-ttl cannot be used with --ttl, --lease or --sequence",
                      "--keep-ttl keeps the time to live or lease that an existing key has");
    const GivenCondition condition = condition_from(options);
    const std::string value = last_value_from(options);
    client::Set set{.key = options.words[0],
                    .value = value,
                    .condition = condition.view(),
                    .lease = positive_option(options, "lease"),
                    .previous = options.on("prev"),
                    .sequence = options.on("sequence"),
                    .keep_ttl = options.on("keep-ttl")};
    if (const Setting* ttl = options.find("ttl")) set.ttl_ms = ttl_from(*ttl);
    const Value reply = write(session, set);
    print_written(session, reply,
                  options.on("sequence") ? " key " + escaped(reply[Field::key].text()) : "");
    return Exit::done;
}

// With --batch, each request deletes some of the keys, at a revision of its own.
Exit delete_range(Session& session) {
    const Options& options = session.options;
    const KeyRange range = KeyRange::from(
        options.given("prefix") ? std::optional(options.text("prefix")) : std::nullopt, options);
    if (range.start.empty() && options.text("end").empty() && !options.on("all"))
        throw Failure(Exit::refused, "this would delete every key", "add --all to confirm");
    if (condition_from(options).view() != client::Condition() || options.on("prev"))
        throw Failure(Exit::refused, "a delete of a range takes no condition and no --prev",
                      "use raftbus txn: a TXN can test and SCAN the range first");
    const client::DeleteRange request{.keys = range.span(),
                                      .limit = positive_option(options, "batch")};
    std::uint64_t all = 0;
    if (request.limit > 0)
        all = session.client->ask(client::Count{{.keys = request.keys}})[Field::count].number();
    WriteSeries series(session, "deleted");
    try {
        Progress progress(session.output);
        for (bool more = true; more;) {
            const Value reply = write(session, request);
            more = reply[Field::more].is_true();
            if (session.output.out_terminal) progress.clear();
            series.add(reply[Field::revision].number(), reply[Field::deleted].number());
            if (all > 0)
                progress.count("deleting", series.keys(), std::max(all, series.keys()), "keys");
        }
    } catch (const Failure& failure) {
        series.fail(failure, "repeat the command to continue");
    }
    series.finish();
    return series.keys() > 0 ? Exit::done : Exit::answered_no;
}

Exit run_delete(Session& session) {
    const Options& options = session.options;
    const bool ranged = options.given("prefix") || options.given("start") || options.given("end") ||
                        options.on("all");
    if (ranged != options.words.empty() || (!ranged && options.given("batch")))
        throw Failure(Exit::refused, "delete needs either a KEY or a range of keys",
                      "for example: raftbus delete colour, or raftbus delete --prefix user/");
    if (ranged) return delete_range(session);
    const GivenCondition condition = condition_from(options);
    const Value reply = write(session, client::Delete{.key = options.words[0],
                                                      .condition = condition.view(),
                                                      .previous = options.on("prev")});
    const bool found = reply[Field::found].is_true();
    if (found || session.output.format == Format::json) print_written(session, reply);
    if (found) return Exit::done;
    session.output.note(fmt::format("key {} not found", in_quotes(options.words[0])));
    return Exit::answered_no;
}

Exit run_increment(Session& session) {
    const std::string word = session.options.word(1, "1");
    std::int64_t by = 0;
    const auto [end, error] = std::from_chars(word.data(), word.data() + word.size(), by);
    if (error != std::errc() || end != word.data() + word.size())
        refuse("increment by", word, "is not a 64-bit integer", "use a number such as 5 or -1");
    const GivenCondition condition = condition_from(session.options);
    const Value reply =
        write(session, client::Increment{session.options.words[0], by, condition.view()});
    if (!session.options.on("trace"))
        print_record(
            session.output,
            {{"ok", true}, {"revision", reply[Field::revision]}, {"value", reply[Field::value]}},
            reply[Field::value].text());
    return Exit::done;
}

Exit run_append(Session& session) {
    const GivenCondition condition = condition_from(session.options);
    const std::string value = last_value_from(session.options);
    const Value reply =
        write(session, client::Append{session.options.words[0], value, condition.view()});
    print_written(session, reply, fmt::format(" size {}", reply[Field::size].number()));
    return Exit::done;
}

Exit run_no_op(Session& session) {
    print_written(session, write(session, client::NoOp{}));
    return Exit::done;
}

}  // namespace

Verb set_verb() {
    return {
        .name = "set",
        .group = "Data",
        .synopsis = "KEY VALUE",
        .summary = "set the value of a key",
        .details =
            "Give either VALUE or --file. A VALUE that is -, or @ and the name of an existing "
            "file, needs --literal. A write that receives no reply is retried "
            "until the timeout. Retries use a session, so the write is applied at most once.\n"
            "Exit codes: 1 a condition failed, 4 not executed (safe to retry), 5 timed out (the "
            "write may or may not have been applied).",
        .options =
            {kIfRevision,
             {.name = "if-absent", .help = "write only if the key does not exist"},
             kIfValue,
             kIfValueFile,
             {.name = "ttl",
              .value = "TIME",
              .help = "delete the key after this time to live, for example 10s or 500ms"},
             {.name = "lease",
              .value = "ID",
              .help = "attach the key to this lease (see raftbus lease)"},
             {.name = "keep-ttl",
              .help =
                  "keep the time to live or lease of an existing key, which set otherwise removes"},
             {.name = "sequence",
              .help = "append the 16-digit revision to KEY, and print the resulting key"},
             kPrevious,
             kFile,
             kLiteral,
             kNoRetry},
        .examples = {{{"raftbus set colour red", "write one key"},
                      {"raftbus set lock me --if-absent --ttl 10s",
                       "create a key that expires in 10 seconds; exit with 1 if it exists"},
                      {"raftbus set photo --file cat.jpg --trace",
                       "store a file's contents and show the request's path"}}},
        .words_min = 2,
        .words_max = 2,
        .words = Words::keys,
        .run = run_set};
}

Verb delete_verb() {
    return {.name = "delete",
            .group = "Data",
            .synopsis = "[KEY]",
            .summary = "delete a key or a range of keys",
            .details =
                "A range is deleted atomically at one revision, and requests for its keys wait "
                "until the deletion is complete. With --batch, the range is deleted in several "
                "steps, and other requests run between them. Each step prints its revision, which "
                "raftbus undo takes, and the number of keys so far.\n"
                "Exit code 1: the key was not found, or a condition failed.",
            .options = {kIfRevision,
                        kIfValue,
                        kIfValueFile,
                        kLiteral,
                        kPrevious,
                        {.name = "prefix",
                         .value = "PREFIX",
                         .help = "delete all keys with this prefix instead of KEY"},
                        kStart,
                        kEnd,
                        {.name = "all", .help = "delete every key"},
                        {.name = "batch",
                         .value = "N",
                         .help = "delete a range in batches of N keys, each at its own revision"},
                        kNoRetry},
            .examples =
                {{{"raftbus delete colour", "delete one key"},
                  {"raftbus delete lock --if-value me", "delete a key only if it has this value"},
                  {"raftbus delete --prefix cache/", "delete all keys with the prefix cache/"}}},
            .words_max = 1,
            .words = Words::keys,
            .run = run_delete};
}

Verb increment_verb() {
    return {.name = "increment",
            .group = "Data",
            .synopsis = "KEY [BY]",
            .summary = "add to an integer value and print the result",
            .details =
                "The value must be a decimal 64-bit integer; a missing key counts as 0. BY "
                "defaults to 1 and may be negative. The key keeps its time to live or lease.",
            .options = {kIfRevision, kIfValue, kIfValueFile, kLiteral, kNoRetry},
            .examples = {{{"raftbus increment visits", "add 1"},
                          {"raftbus increment stock -3", "subtract 3"},
                          {"raftbus increment ticket -o json",
                           "print the new value and its revision as JSON"}}},
            .words_min = 1,
            .words_max = 2,
            .words = Words::keys,
            .run = run_increment};
}

Verb append_verb() {
    return {.name = "append",
            .group = "Data",
            .synopsis = "KEY VALUE",
            .summary = "append bytes to a value",
            .details =
                "Give either VALUE or --file, as for raftbus set. A "
                "missing key counts as empty. The key keeps its time to live or lease.",
            .options = {kIfRevision, kIfValue, kIfValueFile, kFile, kLiteral, kNoRetry},
            .examples = {{{"raftbus append guests ,ada", "append to a list"},
                          {"date | raftbus append visits --file -", "append a line from stdin"},
                          {"raftbus append notes --file more.txt --if-revision 1043",
                           "append only if the key is still at this revision"}}},
            .words_min = 2,
            .words_max = 2,
            .words = Words::keys,
            .run = run_append};
}

Verb no_op_verb() {
    return {.name = "no-op",
            .group = "Data",
            .summary = "commit an empty log entry",
            .details = "Checks that a quorum currently accepts writes, without changing any key.",
            .options = {kNoRetry},
            .examples = {{{"raftbus no-op", "check that the cluster accepts writes"},
                          {"raftbus no-op --trace", "show the path of a minimal write"},
                          {"raftbus no-op -t 500ms",
                           "exit with 0 only if the write commits within 500 ms"}}},
            .run = run_no_op};
}

}  // namespace raftbus::cli
