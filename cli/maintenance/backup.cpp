// SPDX-License-Identifier: MPL-2.0
// backup: writes the state of a cluster to one file, and verifies such a file.
#include <fmt/format.h>

#include "base/program/display.hpp"
#include "base/program/progress.hpp"
#include "cli/maintenance/backup_fetch.hpp"
#include "cli/maintenance/machine_restore.hpp"
#include "cli/maintenance/restore_plan.hpp"
#include "cli/maintenance/state_copy.hpp"
#include "cli/runner.hpp"
#include "messages/peers/machine_cluster.hpp"

namespace raftbus::cli {
namespace {

Value::Map record_of(node::BackupHead head) {
    if (head.at == 0) head.at = head.revision;
    return node::fields_of(head);
}

// A pipe gets the ID. A terminal gets the name, unless the backup is too old to have one.
std::string cluster_text(const node::BackupHead& head, bool on_terminal) {
    if (!on_terminal) return in_quotes(head.cluster);
    if (!head.cluster_name.empty()) return in_quotes(head.cluster_name);
    return "with ID " + escaped(head.cluster);
}

std::string line_of(const node::BackupHead& head, bool on_terminal) {
    return fmt::format("cluster {} up to revision {}, {}, made {}", cluster_text(head, on_terminal),
                       head.at ? head.at : head.revision, bytes_text(head.size),
                       auth::date_text(WallTime(static_cast<std::int64_t>(head.made_ms * 1000))));
}

Exit verify(Session& session, const std::string& path) {
    const StateCopy copy = StateCopy::unpacked(session, path);
    if (copy.head().local) session.output.note("warning: " + node::local_warning(copy.head()));
    Value::Map record = record_of(copy.head());
    std::uint64_t keys = 0;  // A restore writes these, also if the backup has --at.
    moving::each_key(copy.view(), LargeValueAccess::size_only, [&](const auto&) { ++keys; });
    record.emplace_back("keys", keys);
    record.emplace_back("sound", true);
    std::string text =
        fmt::format("sound: {}, {} keys", line_of(copy.head(), session.output.out_terminal), keys);
    if (const std::string name(machine_of_cluster(copy.head().cluster_name)); !name.empty()) {
        const std::uint64_t version = moving::machine_version_in(copy);
        record.emplace_back("machine", name);
        record.emplace_back("machine_version", version);
        text += fmt::format(", machine {} version {}", escaped(name), version);
    }
    print_record(session.output, record, text);
    return Exit::done;
}

Exit run_backup(Session& session) {
    const std::string& path = session.options.words[0];
    if (session.options.on("verify")) return verify(session, path);
    if (path == "-" && session.output.out_terminal)
        throw Failure(Exit::refused, "a backup is binary, so it is not written to a terminal",
                      "name a file, or redirect the output");
    refuse_replacing(path, session.options.on("force"));
    node::BackupWriter writer(path, session.output.out, session.options.on("force"));
    node::BackupHead kept;
    if (const auto at =
            session.options.number("at"))  // only the state tells how far back it reaches
        kept = StateCopy::fetched(session, *at, &writer).head();
    else
        fetch_backup(
            session, [&](const node::BackupHead& head) { writer.begin(kept = head); },
            [&](std::string_view bytes) { writer.add(bytes); });
    writer.finish();
    if (is_stream(path)) {
        session.output.note(line_of(kept, session.output.err_terminal));
        return Exit::done;
    }
    session.runner.note_change();
    Value::Map record = record_of(kept);
    record.emplace_back("file", path);
    print_record(session.output, record,
                 fmt::format("{}: {}", path, line_of(kept, session.output.out_terminal)));
    return Exit::done;
}

}  // namespace

Verb backup_verb() {
    return {.name = "backup",
            .group = "Maintenance",
            .synopsis = "FILE",
            .summary = "write the whole state, at one revision, to a file",
            .details =
                "The backup contains every write that was acknowledged before the command began, "
                "with leases, quotas, settings and the history, if there is one. The cluster keeps "
                "serving. Without a quorum, the command fails, unless --consistency local accepts "
                "the state of the node that has applied the most entries.\n"
                "FILE appears once it is complete and on disk, and only you can read it; - means "
                "stdout. --verify checks every byte, block and record of an existing backup.",
            .options = {{.name = "verify", .help = "check an existing FILE and write nothing"},
                        {.name = "force", .help = "replace FILE if it exists"},
                        {.name = "at",
                         .value = "REVISION",
                         .help = "back up the keys as of this revision; needs a history"},
                        kBackupConsistency,
                        kTmpOption},
            .examples = {{{"raftbus backup monday.rbb", "write a backup"},
                          {"raftbus backup - | ssh safe 'cat > monday.rbb'",
                           "store a backup on another machine"},
                          {"raftbus backup --verify monday.rbb", "check that a backup is intact"}}},
            .words_min = 1,
            .words_max = 1,
            .in_shell = false,
            .run = run_backup};
}

}  // namespace raftbus::cli
