// SPDX-License-Identifier: MPL-2.0
// import: writes the keys of an export, or of another store's dump.
#include <fmt/format.h>

#include <filesystem>
#include <set>
#include <utility>

#include "base/program/display.hpp"
#include "base/program/input/file_kind.hpp"
#include "base/program/progress.hpp"
#include "cli/maintenance/scheduled_backups.hpp"
#include "cli/migrate/dumps.hpp"
#include "cli/migrate/lanes.hpp"
#include "cli/migrate/revision_floor.hpp"
#include "cli/runner.hpp"
#include "cli/verb.hpp"
#include "clients/cpp/blocking/cluster_facts.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::cli::moving {
namespace {

struct Imported {
    std::uint64_t written = 0;
    std::uint64_t written_before = 0;  // by an import that did not end
    std::uint64_t left_alone = 0;
};

// Returns the number of lines of an export; of a dump, that of the keys that were taken.
std::uint64_t read_input(const Session& session, Intake& intake) {
    const Options& options = session.options;
    const std::string path = options.word(0, "-");
    const std::string from = options.text("from", "raftbus");
    std::uint64_t lines = 0;
    if (from == "raftbus")
        lines = read_export(Input::of_file(path), intake);
    else if (from == "etcd")
        read_etcd(path, intake, session.output);
    else if (from == "zookeeper")
        read_zookeeper(Input::of_file(path), intake);
    else
        read_redis(Input::of_file(path), options.number("database"), intake);
    intake.close();
    return from == "raftbus" ? lines : intake.keys();
}

template <class Write>
void each_pair(const Session& session, Intake& intake, Write write) {
    Progress progress(session.output);
    std::uint64_t count = 0;
    for (Pair pair; intake.next(pair);) {
        write(std::exchange(pair, {}));
        progress.count("importing", ++count, intake.keys(), "keys");
    }
}

// A step of a transaction has no condition of its own, so these are single writes. They need no
// notes: a key that was written is no longer absent.
Imported write_absent(const Session& session, Intake& intake, std::uint64_t window) {
    blocking::BulkWriter writer(*session.client, window);
    std::set<std::string> in_flight;  // the first value of a key that comes twice counts
    Imported imported;
    each_pair(session, intake, [&](Pair pair) {
        const auto ttl_ms = ttl_now_ms(pair);
        if (!ttl_ms) return;
        const auto [key, first] = in_flight.insert(pair.key);
        imported.left_alone += !first;
        if (!first) return;
        client::Set set{.key = pair.key, .value = pair.value, .condition = {.if_revision = 0}};
        if (*ttl_ms != 0) set.ttl_ms = ttl_ms;
        writer.write(set, [&, sent = key](const Value& reply) {
            ++(reply[Field::ok].is_true() ? imported.written : imported.left_alone);
            in_flight.erase(sent);
        });
    });
    writer.finish();
    return imported;
}

void begin_notes(const Session& session, Lanes& lanes) {
    const std::string prefix = session.options.text("notes", kNotesPrefix);
    if (prefix == "none") return;
    try {
        if (lanes.keep_notes(prefix, !session.options.on("from-start")))
            session.output.note(
                "continuing an unfinished import of the same input; if its keys have been deleted "
                "since, repeat the command with --from-start");
    } catch (const blocking::Refused& failure) {
        const bool too_long = failure.error == ErrorCode::too_large;
        if ((failure.exit != Exit::unauthorized && !too_long) || session.options.given("notes"))
            throw;
        session.output.note(
            fmt::format("warning: this import cannot be resumed, because {} under {}; --notes "
                        "names another prefix",
                        too_long ? "the cluster's limits are too low for the progress records"
                                 : "this client may not write",
                        prefix));
    }
}

Imported write_all(const Session& session, Intake& intake, std::uint64_t window) {
    Lanes lanes(*session.client, intake, window);
    begin_notes(session, lanes);
    each_pair(session, intake, [&](Pair pair) { lanes.write(std::move(pair)); });
    lanes.finish();
    return {.written = lanes.written(), .written_before = lanes.written_before()};
}

Imported count_only(const Session& session, Intake& intake) {
    Imported imported;
    each_pair(session, intake,
              [&](const Pair& pair) { imported.written += ttl_now_ms(pair).has_value(); });
    return imported;
}

std::string loss_line(const Loss& loss) {
    std::string names;
    for (const std::string& name : loss.examples)
        names += fmt::format("{}\"{}\"", names.empty() ? "" : ", ", shortened(escaped(name), 40));
    return fmt::format("\n{:>8}  {}: {}{}", loss.count, loss.reason, names,
                       loss.count > loss.examples.size() ? ", …" : "");
}

// A dry run only reports the loss.
void check_losses(const Session& session, const Intake& intake) {
    if (session.options.on("accept-loss") || session.options.on("dry-run")) {
        for (const std::string& doubt : intake.doubts()) session.output.note("warning: " + doubt);
        return;
    }
    if (!intake.doubts().empty())
        throw Failure(Exit::refused, *intake.doubts().begin(),
                      "nothing was written; to import this input as it is, add --accept-loss");
    if (intake.skipped() == 0) return;
    std::string text = fmt::format("the import would skip {} key{}:", intake.skipped(),
                                   intake.skipped() == 1 ? "" : "s");
    for (const Loss& loss : intake.losses()) text += loss_line(loss);
    throw Failure(Exit::refused, text,
                  "nothing was written; to import the other keys, add --accept-loss");
}

void print_imported(const Session& session, const Imported& imported, const Intake& intake,
                    std::uint64_t lines) {
    std::string text = fmt::format(
        "{} {} keys", session.options.on("dry-run") ? "would write" : "wrote", imported.written);
    if (imported.written_before > 0)
        text += fmt::format("; {} had been written before", imported.written_before);
    if (imported.left_alone > 0)
        text += fmt::format("; {} existed and were left alone", imported.left_alone);
    if (!intake.losses().empty()) text += "\nnot carried over (--report FILE lists every key):";
    Value::List losses;
    for (const Loss& loss : intake.losses()) {
        text += loss_line(loss);
        losses.push_back(Value::Map{{"reason", loss.reason}, {"count", loss.count}});
    }
    print_record(session.output,
                 {{"written", imported.written},
                  {"written_before", imported.written_before},
                  {"left_alone", imported.left_alone},
                  {"lines", lines},
                  {"not_carried_over", losses}},
                 text);
}

// The options, with the cluster's limits where the user has given none.
Options with_limits(const Session& session) {
    Options options = session.options;
    if (options.on("dry-run")) return options;
    const blocking::ClusterFacts facts = blocking::ClusterFacts::of(*session.client);
    for (const char* name : {"key-bytes-max", "value-bytes-max"})
        if (const auto limit = facts.setting(name))
            options.add(name, {std::to_string(*limit), name});
    return options;
}

void raise_revisions(const Session& session, const Intake& intake) {
    if (intake.revision() == 0 || session.options.on("keep-revisions")) return;
    if (session.options.on("dry-run"))
        return session.output.note(
            "the import can raise the cluster's revision by trillions, to stay above the source's; "
            "--keep-revisions prevents this");
    if (intake.keys() == 0)
        session.output.note(
            "the cluster's revisions are raised although no key is imported, because the source "
            "may have issued fencing tokens; --keep-revisions prevents this");
    RevisionFloor floor(*session.client, [&](std::string_view text) { session.output.note(text); });
    if (const auto jump = floor.keep_above_past(intake.revision()))
        session.output.note(
            fmt::format("raised the cluster's revision from {} to {}, to stay above the source's",
                        jump->from, jump->to));
    if (intake.keys() > 0) floor.compact_past_of(intake.revision());
}

void check_report_file(const Options& options) {
    const std::string report = options.text("report");
    const std::string input = options.word(0, "-");
    std::error_code error;
    if (std::filesystem::is_regular_file(report, error) &&
        std::filesystem::equivalent(report, input == "-" ? "/dev/stdin" : input, error))
        refuse("--report", report, "is the input, which the report would overwrite",
               "name another file");
    refuse_overwriting(report, [](const FileKind& kind, std::string_view head) {
        return !kind.binary && head.substr(0, head.find('\n')).contains(R"(,"reason":")");
    });
}

Exit run_import(Session& session) {
    check_report_file(session.options);
    const std::uint64_t window = session.options.number("window").value_or(1'024);
    Intake intake(with_limits(session));
    const std::uint64_t lines = read_input(session, intake);
    check_losses(session, intake);
    raise_revisions(session, intake);
    const Imported imported = session.options.on("dry-run") ? count_only(session, intake)
                              : session.options.on("if-absent")
                                  ? write_absent(session, intake, window)
                                  : write_all(session, intake, window);
    if (!session.options.on("dry-run")) session.runner.note_change();
    print_imported(session, imported, intake, lines);
    if (!session.options.on("dry-run")) renew_scheduled_backups(session);
    return Exit::done;
}

std::vector<OptionSpec> import_options() {
    return {
        {.name = "from",
         .value = "STORE",
         .help = "format of the input: raftbus (default), etcd, zookeeper or redis",
         .choices = "raftbus|etcd|zookeeper|redis"},
        {.name = "prefix", .value = "PREFIX", .help = "import only keys with this prefix"},
        {.name = "if-absent", .help = "do not overwrite existing keys"},
        {.name = "accept-loss",
         .help = "import although keys are skipped, or the input seems to be incomplete"},
        {.name = "dry-run", .help = "only check the input; needs no cluster"},
        {.name = "report",
         .value = "FILE",
         .help = "list everything that is not carried over in this file, as JSON lines"},
        {.name = "ephemeral-ttl",
         .value = "TIME",
         .help = "import keys with a lease, and ephemeral znodes, with this time to live "
                 "(default: skip them)"},
        {.name = "database", .value = "N", .help = "number of the Redis database (default 0)"},
        {.name = "notes",
         .value = "PREFIX",
         .help =
             "prefix of the keys that record the import's progress, or none (default .raftbus/)"},
        {.name = "from-start",
         .help = "write all keys, also those that an interrupted import has written"},
        {.name = "window",
         .value = "N",
         .help = "maximum number of requests in flight (default and at most 1024)"},
        {.name = "key-bytes-max",
         .value = "SIZE",
         .help = "maximum key size (default: the cluster's limit; 4K with --dry-run)"},
        {.name = "value-bytes-max",
         .value = "SIZE",
         .help = "maximum value size (default: the cluster's limit; 1M with --dry-run)"},
        kKeepRevisions,
        {.name = "tmp",
         .value = "DIR",
         .help = "directory for temporary files (default TMPDIR, or /tmp)"}};
}

}  // namespace
}  // namespace raftbus::cli::moving

namespace raftbus::cli {

Verb import_verb() {
    return {
        .name = "import",
        .group = "Maintenance",
        .synopsis = "[FILE]",
        .summary = "write keys from JSON lines, or from a dump of etcd, ZooKeeper or Redis",
        .details =
            "Reads the format that export writes: a line needs key and value, and may have ttl_ms "
            "and revision. A JSON array of such objects is also accepted. With --from, the command "
            "reads a snapshot or data directory of etcd, "
            "the output of `etcdctl get '' --prefix -w json`, "
            "the output of zookeeper_dump.py, or an RDB file, and lists what it cannot carry over. "
            "The whole input is checked before the first key is written. An import that would skip "
            "keys needs --accept-loss. Without FILE, or with -, "
            "the input is stdin.\n\n"
            "Keys get new revisions. If the input has revisions, the command first "
            "raises the cluster's revisions above those of the source, so that fencing tokens and "
            "sequence keys keep increasing. "
            "This step requires an admin credential.\n\n"
            "If an import is interrupted or killed, repeat the command: it continues, and writes "
            "no key a second time.",
        .options = moving::import_options(),
        .examples = {{{"raftbus import keys.jsonl --if-absent", "import only missing keys"},
                      {"raftbus import --from redis dump.rdb --dry-run",
                       "list what would be skipped"},
                      {"raftbus export -e a:7238 | raftbus import -e b:7238",
                       "copy keys from one cluster to another"}}},
        .words_max = 1,
        .in_shell = false,
        .offline = [](const Options& options) { return options.on("dry-run"); },
        .run = moving::run_import};
}

}  // namespace raftbus::cli
