// SPDX-License-Identifier: MPL-2.0
// import: writes the keys of an export, or of another store's dump.
#include <fmt/format.h>

#include <array>
#include <cstring>
#include <filesystem>
#include <set>
#include <utility>

#include "base/disk_failed.hpp"
#include "base/program/input/file_kind.hpp"
#include "base/program/progress.hpp"
#include "cli/maintenance/scheduled_backups.hpp"
#include "cli/migrate/comparison.hpp"
#include "cli/migrate/dumps.hpp"
#include "cli/migrate/lanes.hpp"
#include "cli/migrate/revision_floor.hpp"
#include "cli/runner.hpp"
#include "cli/verb.hpp"
#include "clients/cpp/blocking/cluster_facts.hpp"
#include "messages/protocol/field.hpp"
#include "storage/disk/run_sorter.hpp"

namespace raftbus::cli::moving {
namespace {

struct Imported {
    std::uint64_t written = 0;
    std::uint64_t written_before = 0;  // by an import that did not end
    std::uint64_t left_alone = 0;
};

std::uint64_t window_of(const Options& options) {
    return options.number("window").value_or(1'024);
}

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
    else if (from == "consul")
        read_consul(Input::of_file(path), intake);
    else if (from == "zookeeper")
        read_zookeeper(Input::of_file(path), intake);
    else
        read_redis(Input::of_file(path), options.number("database"), intake);
    return from == "raftbus" ? lines : intake.keys();
}

// ---- the plan

// A resumed import was approved before, and its own keys may expire.
Policy import_policy(bool resumes) {
    return {.incomplete_source = Rule::warn_with("accept-loss"),
            .skipped_keys = Rule::needs("accept-loss"),
            .other_source = Rule::accept(),
            .emptied_target = Rule::refuse(),
            .used_target = Rule::accept(),
            .held_lock = Rule::warn_with("accept-loss"),
            .expiring_overwrite = resumes ? Rule::accept() : Rule::needs("accept-loss"),
            .protection = Rule::needs("authentication"),
            .capacity = Rule::refuse(),
            .revisions = Rule::refuse()};
}

// Visits the keys that are still to be written, each once and in order. `lanes` may be null.
void each_record(Intake& intake, const Lanes* lanes, RunSorter::Keep keep,
                 const VisitRecord& visit) try {
    constexpr std::size_t kSortBytes = 32 << 20;
    RunSorter sorter(intake.directory(), kSortBytes, keep);
    intake.each([&](const Pair& pair, std::uint64_t position) {
        const std::optional<std::uint64_t> ttl_ms = ttl_now_ms(pair);
        if (!ttl_ms || (lanes != nullptr && lanes->has_written(pair.key, position))) return;
        const Record record{pair.key, pair.value.size(), digest_of(pair.value), *ttl_ms != 0};
        if (intake.is_sorted()) return visit(record);
        const std::array<std::uint64_t, 3> fields{record.value_bytes, record.digest,
                                                  record.expires};
        sorter.add(pair.key, {reinterpret_cast<const char*>(fields.data()), sizeof fields});
    });
    for (RunSorter::Cursor sorted(sorter); sorted.valid(); sorted.next()) {
        std::array<std::uint64_t, 3> fields{};
        std::memcpy(fields.data(), sorted.value().data(), sizeof fields);
        visit({sorted.key(), fields[0], fields[1], fields[2] != 0});
    }
} catch (const DiskFailed& failed) {
    throw Failure(Exit::refused, failed.what(),
                  "nothing was written; name another directory with --tmp");
}

bool raises_revisions(const Options& options, const Intake& intake) {
    return intake.revision() != 0 && !options.on("keep-revisions");
}

RevisionFloor floor_of_import(const Session& session) {
    return {*session.client, [&session](std::string_view text) { session.output.note(text); }};
}

// `lanes` is null with --if-absent, and without a cluster.
void plan_import(const Session& session, Intake& intake, Lanes* lanes, Plan& plan) {
    const Options& options = session.options;
    const bool if_absent = options.on("if-absent");
    const auto keep = if_absent ? RunSorter::Keep::first : RunSorter::Keep::last;
    Move move{.name = "import",
              .each = [&](const VisitRecord& visit) { each_record(intake, lanes, keep, visit); },
              .old_keys = if_absent ? OldKeys::kept : OldKeys::overwritten,
              .prefix = options.text("prefix"),
              .is_protected = intake.is_protected(),
              .notes = options.text("notes", kNotesPrefix)};
    if (lanes != nullptr && move.notes != "none")
        move.new_notes = lanes->read_notes(move.notes, !options.on("from-start"));
    compare(move, session.client, plan);
    if (!raises_revisions(options, intake)) return;
    if (session.client != nullptr)
        floor_of_import(session).check_keep_above_past(intake.revision(), plan);
    if (options.on("dry-run"))
        session.output.note(
            "the import can raise the cluster's revision by trillions, to stay above the source's; "
            "--keep-revisions prevents this");
}

// ---- writing

// A step of a transaction has no condition of its own, so these are single writes. They need no
// notes: a key that was written is no longer absent.
class AbsentKeyWriter {
public:
    AbsentKeyWriter(Session& session, std::uint64_t window, Imported& imported)
        : session_(session), writer_(*session.client, window), imported_(imported) {}

    void write(const Pair& pair) {
        const auto ttl_ms = ttl_now_ms(pair);
        if (!ttl_ms) return;
        const auto [key, first] = in_flight_.insert(pair.key);
        imported_.left_alone += !first;
        if (!first) return;
        client::Set set{.key = pair.key, .value = pair.value, .condition = {.if_revision = 0}};
        if (*ttl_ms != 0) set.ttl_ms = ttl_ms;
        writer_.write(set, [this, sent = key](const Value& reply) {
            ++(reply[Field::ok].is_true() ? imported_.written : imported_.left_alone);
            in_flight_.erase(sent);
            session_.runner.note_change();
        });
    }
    void finish() { writer_.finish(); }

private:
    Session& session_;
    blocking::BulkWriter writer_;
    Imported& imported_;
    std::set<std::string> in_flight_;  // The first value of a key that comes twice counts.
};

void begin_notes(const Session& session, Lanes& lanes) {
    const std::string prefix = session.options.text("notes", kNotesPrefix);
    if (prefix == "none") return;
    try {
        lanes.keep_notes(prefix, !session.options.on("from-start"));
        if (lanes.resumes())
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

// The keys that may only be created come first, so that the two writers never overlap.
Imported write_keys(Session& session, Intake& intake, Lanes* lanes, const Approved& plan) {
    Imported imported;
    Progress progress(session.output);
    std::uint64_t count = 0;
    const auto overwrites = [&](const Pair& pair) {
        return lanes != nullptr && plan->may_overwrite(pair.key);
    };
    if (lanes != nullptr) begin_notes(session, *lanes);
    if (lanes == nullptr || intake.has_locks() || !plan->locks.empty()) {
        AbsentKeyWriter absent(session, window_of(session.options), imported);
        intake.each([&](const Pair& pair, std::uint64_t position) {
            if (overwrites(pair)) return;
            if (lanes != nullptr && lanes->has_written(pair.key, position))
                ++imported.written_before;
            else
                absent.write(pair);
            progress.count("importing", ++count, intake.keys(), "keys");
        });
        absent.finish();
    }
    if (lanes == nullptr) return imported;
    intake.each([&](Pair& pair, std::uint64_t position) {
        if (!overwrites(pair)) return;
        lanes->write(std::exchange(pair, {}), position);
        progress.count("importing", ++count, intake.keys(), "keys");
    });
    lanes->finish();
    imported.written += lanes->written();
    imported.written_before += lanes->written_before();
    return imported;
}

void print_imported(const Output& output, const Imported& imported, const Approved& plan,
                    std::uint64_t lines) {
    std::string text = fmt::format("wrote {} keys", imported.written);
    if (imported.written_before > 0)
        text += fmt::format("; {} had been written before", imported.written_before);
    if (imported.left_alone > 0)
        text += fmt::format("; {} existed and were left alone", imported.left_alone);
    print_record(output,
                 {{"written", imported.written},
                  {"written_before", imported.written_before},
                  {"left_alone", imported.left_alone},
                  {"lines", lines},
                  {"not_carried_over", plan->loss_records()}},
                 text + plan->loss_lines());
}

// The options, with the cluster's limits where the user has given none.
Options with_limits(const Session& session) {
    Options options = session.options;
    if (session.client == nullptr) return options;
    const blocking::ClusterFacts facts = blocking::ClusterFacts::of(*session.client);
    for (const char* name : {"key-bytes-max", "value-bytes-max"})
        if (const auto limit = facts.setting(name))
            options.add(name, {std::to_string(*limit), name});
    return options;
}

void raise_revisions(const Session& session, const Intake& intake) {
    if (intake.keys() == 0)
        session.output.note(
            "the cluster's revisions are raised although no key is imported, because the source "
            "may have issued fencing tokens; --keep-revisions prevents this");
    RevisionFloor floor = floor_of_import(session);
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
    const std::uint64_t window = window_of(session.options);
    Intake intake(with_limits(session));
    const std::uint64_t lines = read_input(session, intake);
    Plan plan{.details = {{"written_before", std::uint64_t{0}}, {"lines", lines}}};
    intake.close(plan);
    std::unique_ptr<Lanes> lanes;
    if (session.client != nullptr && !session.options.on("if-absent"))
        lanes = std::make_unique<Lanes>(*session.client, intake, window);
    plan_import(session, intake, lanes.get(), plan);
    const auto approved =
        Approved::of(session, std::move(plan), import_policy(lanes && lanes->resumes()));
    if (!approved) return Exit::done;
    Imported imported;
    carry_out(session, "import", "repeat the command to continue", [&] {
        if (raises_revisions(session.options, intake)) raise_revisions(session, intake);
        imported = write_keys(session, intake, lanes.get(), *approved);
    });
    session.runner.note_change();
    print_imported(session.output, imported, *approved, lines);
    renew_scheduled_backups(session);
    return Exit::done;
}

// The environment may name a cluster that a dry run does not concern, or cannot reach.
bool needs_no_cluster(const Options& options) {
    const Setting* endpoints = options.find("endpoints");
    return options.on("dry-run") && (endpoints == nullptr || endpoints->where != "--endpoints");
}

std::vector<OptionSpec> import_options() {
    return {
        {.name = "from",
         .value = "STORE",
         .help = "format of the input: raftbus (default), etcd, consul, zookeeper or redis",
         .choices = "raftbus|etcd|consul|zookeeper|redis"},
        {.name = "prefix", .value = "PREFIX", .help = "import only keys with this prefix"},
        {.name = "if-absent", .help = "do not overwrite existing keys"},
        {.name = "accept-loss",
         .help = "import although keys are skipped, expiring keys are overwritten, or the input "
                 "seems to be incomplete"},
        {.name = "dry-run",
         .help = "print the plan, write nothing, and fail if the real run would; checks the target "
                 "only with --endpoints"},
        kWithoutAuthentication,
        {.name = "report",
         .value = "FILE",
         .help = "list everything that is not carried over in this file, as JSON lines"},
        {.name = "ephemeral-ttl",
         .value = "TIME",
         .help =
             "import keys with a lease, Consul's locks and ephemeral znodes with this time to live "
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
         .help = "maximum key size (default: the cluster's limit; 4K without a cluster)"},
        {.name = "value-bytes-max",
         .value = "SIZE",
         .help = "maximum value size (default: the cluster's limit; 1M without a cluster)"},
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
        .summary = "write keys from JSON lines, or from a dump of another store",
        .details =
            "Reads the format that export writes: a line needs key and value, and may have ttl_ms "
            "and revision. A JSON array of such objects is also accepted. With --from, the command "
            "reads a snapshot or data directory of etcd, "
            "the output of `etcdctl get '' --prefix -w json`, "
            "the output of consul kv export or zookeeper_dump.py, or an RDB file, and lists what "
            "it cannot carry over. "
            "The whole input is checked before the first key is written. An import that would skip "
            "keys needs --accept-loss, and no import overwrites a held lock. Without FILE, or with "
            "-, "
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
        .offline = moving::needs_no_cluster,
        .run = moving::run_import};
}

}  // namespace raftbus::cli
