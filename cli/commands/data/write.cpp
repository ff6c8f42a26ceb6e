// SPDX-License-Identifier: MPL-2.0
// set, delete, increment, append, no-op: the writes.
#include <fmt/format.h>

#include <charconv>
#include <iostream>

#include "cli/commands/data/requests.hpp"
#include "cli/files.hpp"
#include "cli/progress.hpp"
#include "cli/verb.hpp"
#include "client/display.hpp"

namespace raftbus::cli {
namespace {

const OptionSpec kIfRevision{
    .name = "if-revision",
    .value = "N",
    .help = "only if the key is at this revision; 0: only if it does not exist"};
const OptionSpec kIfValue{
    .name = "if-value", .value = "VALUE", .help = "only if the key has this value"};
const OptionSpec kPrevious{
    .name = "prev", .value = "", .help = "also print what the key held before"};

// "-" reads stdin, "@file" reads a file, and "@@text" is the value "@text".
std::string value_from(const std::string& word) {
    if (word == "-") return read_all(std::cin, kMessageBytesMax);
    if (!word.starts_with('@')) return word;
    if (word.starts_with("@@")) return word.substr(1);
    return read_file(word.substr(1), "the value", kMessageBytesMax,
                     "a value that begins with @ names a file; write @@ for a plain @");
}

void add_conditions(Value::Map& request, const Options& options) {
    const auto revision = options.number("if-revision");
    if (revision && options.on("if-absent")) {
        throw Failure(Exit::refused, "--if-revision and --if-absent cannot be used together",
                      "--if-absent means --if-revision 0");
    }
    if (revision) request.emplace_back("if_revision", *revision);
    if (options.on("if-absent")) request.emplace_back("if_revision", std::uint64_t(0));
    if (const Setting* value = options.find("if-value")) {
        request.emplace_back("if_value", Blob{value_from(value->value)});
    }
}

// Prints the reply's fields: as text, the revision and `more`, then the previous value if there is
// one.
void print_written(const Session& session, const Value& reply, const std::string& more = {}) {
    if (session.options.on("trace")) return;
    Value::Map record = std::get<Value::Map>(reply.data);
    std::erase_if(record, [](const auto& field) { return field.first == "id"; });
    std::string line = fmt::format("OK revision {}{}", reply["revision"].number(), more);
    if (const Value& previous = reply["previous"]; !previous.empty())
        line += fmt::format("\nwas {} at revision {}", in_quotes(previous["value"].text()),
                            previous["revision"].number());
    print_record(session.output, record, line);
}

// For one key.
Value::Map write_request(const char* op, const Options& options) {
    Value::Map request{{"op", op}, {"key", Blob{options.words[0]}}};
    add_conditions(request, options);
    if (options.on("prev")) request.emplace_back("prev", true);
    return request;
}

Exit run_set(Session& session) {
    const Options& options = session.options;
    Value::Map request = write_request("SET", options);
    request.emplace_back("value", Blob{value_from(options.words[1])});
    if (const Setting* ttl = options.find("ttl")) request.emplace_back("ttl_ms", ttl_from(*ttl));
    if (const auto lease = options.number("lease")) request.emplace_back("lease", *lease);
    if (options.on("sequence")) request.emplace_back("sequence", true);
    const Value reply = write(session, std::move(request));
    print_written(session, reply,
                  options.on("sequence") ? " key " + escaped(reply["key"].text()) : "");
    return Exit::done;
}

// With --batch, each request deletes some of the keys, at a revision of its own.
Exit delete_range(Session& session) {
    const Options& options = session.options;
    const KeyRange range = KeyRange::from(
        options.given("prefix") ? std::optional(options.text("prefix")) : std::nullopt, options);
    if (range.start.empty() && options.text("end").empty() && !options.on("all"))
        throw Failure(Exit::refused, "that would delete every key",
                      "if that is what you want, add --all");
    Value::Map request{{"op", "DELETE"}};
    range.add_to(request, *session.client);
    add_conditions(request, options);
    if (options.on("prev")) request.emplace_back("prev", true);
    std::uint64_t deleted = 0, all = 0;
    if (const auto batch = options.number("batch")) {
        Value::Map count{{"op", "COUNT"}};
        range.add_to(count, *session.client);
        all =
            succeeded(session.client->call(std::move(count), Effect::reads)).body["count"].number();
        request.emplace_back("limit", *batch);
    }
    Value reply;
    for (Progress progress(session.output); reply.empty() || reply["more"].is_true();) {
        reply = write(session, request);
        deleted += reply["deleted"].number();
        if (all > 0) progress.count("deleting", deleted, std::max(all, deleted), "keys");
    }
    print_written(session,
                  Value::Map{{"ok", true}, {"revision", reply["revision"]}, {"deleted", deleted}},
                  fmt::format(" deleted {}", deleted));
    return deleted > 0 ? Exit::done : Exit::answered_no;
}

Exit run_delete(Session& session) {
    const Options& options = session.options;
    const bool ranged = options.given("prefix") || options.given("start") || options.given("end") ||
                        options.on("all");
    if (ranged != options.words.empty() || (!ranged && options.given("batch")))
        throw Failure(Exit::refused, "delete needs either a KEY, or a range of keys",
                      "for example: raftbus delete colour, or raftbus delete --prefix user/");
    if (ranged) return delete_range(session);
    const Value reply = write(session, write_request("DELETE", options));
    const bool found = reply["found"].is_true();
    if (found || session.output.format == Format::json) print_written(session, reply);
    if (found) return Exit::done;
    session.output.note(fmt::format("key {} not found", in_quotes(options.words[0])));
    return Exit::answered_no;
}

Exit run_increment(Session& session) {
    const std::string word = session.options.words.size() > 1 ? session.options.words[1] : "1";
    std::int64_t by = 0;
    const auto [end, error] = std::from_chars(word.data(), word.data() + word.size(), by);
    if (error != std::errc() || end != word.data() + word.size())
        refuse("increment by", word, "is not a whole number of 64 bits", "write 5, or -1");
    Value::Map request = write_request("INCREMENT", session.options);
    request.emplace_back("by", by);
    const Value reply = write(session, std::move(request));
    if (!session.options.on("trace"))
        print_record(session.output,
                     {{"ok", true}, {"revision", reply["revision"]}, {"value", reply["value"]}},
                     reply["value"].text());
    return Exit::done;
}

Exit run_append(Session& session) {
    Value::Map request = write_request("APPEND", session.options);
    request.emplace_back("value", Blob{value_from(session.options.words[1])});
    const Value reply = write(session, std::move(request));
    print_written(session, reply, fmt::format(" size {}", reply["size"].number()));
    return Exit::done;
}

Exit run_no_op(Session& session) {
    print_written(session, write(session, {{"op", "NO-OP"}}));
    return Exit::done;
}

}  // namespace

Verb set_verb() {
    return {
        .name = "set",
        .group = "Data",
        .synopsis = "KEY VALUE",
        .summary = "write a value",
        .details =
            "VALUE is taken literally; - reads it from stdin and @FILE from a file (@@ for a "
            "literal @). A write that gets no answer is sent again until the timeout, in a "
            "session, so that it is executed only once.\n"
            "Exit 1: a condition did not hold. Exit 4: not executed, safe to try again. Exit 5: no "
            "answer in time; the write may or may not have happened.",
        .options = {kIfRevision,
                    {.name = "if-absent", .value = "", .help = "only if the key does not exist"},
                    kIfValue,
                    {.name = "ttl",
                     .value = "TIME",
                     .help = "time to live, for example 10s or 500ms; then the key expires"},
                    {.name = "lease",
                     .value = "ID",
                     .help = "the key goes when this lease does (raftbus lease)"},
                    {.name = "sequence",
                     .value = "",
                     .help = "append the revision to KEY, in 16 digits, and print the key"},
                    kPrevious,
                    kNoRetry,
                    kTrace},
        .examples = {{{"raftbus set colour red", "write one key"},
                      {"raftbus set lock me --if-absent --ttl 10s",
                       "take a lock for ten seconds; exit 1 if it is taken"},
                      {"raftbus set photo @cat.jpg --trace",
                       "write a file's content and show the request's path"}}},
        .words_min = 2,
        .words_max = 2,
        .words = Words::keys,
        .run = run_set};
}

Verb delete_verb() {
    return {
        .name = "delete",
        .group = "Data",
        .synopsis = "[KEY]",
        .summary = "remove a key, or a range of keys",
        .details =
            "A range is removed at one revision, and other requests wait meanwhile: a second or "
            "two "
            "for a million keys. With --batch they get their turns in between, and progress is "
            "shown.\n"
            "Exit 1: there was no such key, or a condition did not hold.",
        .options = {kIfRevision,
                    kIfValue,
                    kPrevious,
                    {.name = "prefix",
                     .value = "PREFIX",
                     .help = "remove all keys with this prefix instead of KEY"},
                    kStart,
                    kEnd,
                    {.name = "all", .value = "", .help = "remove every key"},
                    {.name = "batch",
                     .value = "N",
                     .help = "remove a range N keys at a time, each at a revision of its own"},
                    kNoRetry,
                    kTrace},
        .examples = {{{"raftbus delete colour", "remove a key"},
                      {"raftbus delete lock --if-value me", "release a lock only if it is mine"},
                      {"raftbus delete --prefix cache/",
                       "remove all keys that begin with cache/"}}},
        .words_max = 1,
        .words = Words::keys,
        .run = run_delete};
}

Verb increment_verb() {
    return {.name = "increment",
            .group = "Data",
            .synopsis = "KEY [BY]",
            .summary = "add to a number, and print the sum",
            .details =
                "The value is a decimal number of 64 bits; a key that does not exist counts as 0. "
                "BY is 1 unless it is given, and may be negative. The key keeps its time to live "
                "or its lease.",
            .options = {kIfRevision, kIfValue, kNoRetry, kTrace},
            .examples = {{{"raftbus increment visits", "count one more"},
                          {"raftbus increment stock -3", "take three off"},
                          {"raftbus increment ticket -o json", "the sum with its revision"}}},
            .words_min = 1,
            .words_max = 2,
            .words = Words::keys,
            .run = run_increment};
}

Verb append_verb() {
    return {.name = "append",
            .group = "Data",
            .synopsis = "KEY VALUE",
            .summary = "add bytes to the end of a value",
            .details =
                "VALUE is read as by set. A key that does not exist counts as empty. The key keeps "
                "its time to live or its lease.",
            .options = {kIfRevision, kIfValue, kNoRetry, kTrace},
            .examples = {{{"raftbus append guests ,ada", "add to a list"},
                          {"date | raftbus append visits -", "add a line from stdin"},
                          {"raftbus append notes @more.txt --if-revision 1043",
                           "only if the key has not changed since"}}},
            .words_min = 2,
            .words_max = 2,
            .words = Words::keys,
            .run = run_append};
}

Verb no_op_verb() {
    return {.name = "no-op",
            .group = "Data",
            .synopsis = "",
            .summary = "commit an entry that changes nothing",
            .details = "Shows that a majority accepts writes now, and how fast.",
            .options = {kNoRetry, kTrace},
            .examples = {{{"raftbus no-op", "check that the cluster accepts writes"},
                          {"raftbus no-op --trace", "show the path of the cheapest write"},
                          {"raftbus no-op -t 500ms",
                           "exit 0 only if that takes less than half a second"}}},
            .run = run_no_op};
}

}  // namespace raftbus::cli
