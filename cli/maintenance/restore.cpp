// SPDX-License-Identifier: MPL-2.0
// restore: writes the state of a backup into a cluster.
#include <fmt/format.h>

#include "cli/auth/actions.hpp"
#include "cli/maintenance/machine_restore.hpp"
#include "cli/maintenance/restore_writer.hpp"
#include "cli/maintenance/scheduled_backups.hpp"
#include "cli/maintenance/state_copy.hpp"
#include "cli/migrate/revision_floor.hpp"
#include "cli/runner.hpp"
#include "messages/peers/machine_cluster.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::cli {
namespace {

moving::RevisionFloor floor_of(Session& session) {
    return {*session.client, [&session](std::string_view text) { session.output.note(text); }};
}

// Makes the cluster's revisions greater than any that a client of the old cluster can remember.
// Sessions and watches end with an error that names the restore. An error: the cluster cannot do
// so.
Status begin_incarnation(Session& session, const moving::RestoredData& data) {
    const blocking::Reply reply = floor_of(session).incarnate_for(data);
    if (moving::cannot_incarnate(reply))
        return Error{std::string(reply.body[Field::message].text())};
    session.output.note(fmt::format("revisions continue from {}",
                                    blocking::succeeded(reply).body[Field::revision].number()));
    return Done{};
}

const char* advice_on_raising(std::uint64_t known) {
    if (known >= kIndexEnd / 2) return "revisions must stay below 2^52: check --above";
    return "raising the revisions needs all nodes to have been started with this release (see "
           "raftbus status)";
}

Exit begin_after_volumes(Session& session) {
    if (!session.options.words.empty())
        throw Failure(Exit::refused, "--volumes takes no FILE",
                      "raftbus restore --volumes is for nodes that run on restored directories");
    const std::uint64_t known = session.options.number("above").value_or(0);
    keys::suspend_others(session);
    if (const Status begun = begin_incarnation(session, {known}); !begun)
        throw Failure(Exit::refused,
                      fmt::format("{}: {}",
                                  session.client->key()
                                      ? "users were suspended, but the revisions were not raised"
                                      : "nothing was changed",
                                  begun.error().message),
                      advice_on_raising(known));
    session.runner.note_change();
    print_record(session.output, {{"restored", "volumes"}},
                 "revisions were raised; earlier sessions and watches end with an error that names "
                 "the restore");
    renew_scheduled_backups(session);
    return Exit::done;
}

void raise_revisions_above(Session& session, const StateCopy& copy) {
    const node::BackupHead& head = copy.head();
    const std::optional<std::uint64_t> above = session.options.number("above");
    const std::uint64_t known = std::max({head.revision, copy.revision(), above.value_or(0)});
    const Status begun =
        begin_incarnation(session, {known, head.revision, head.made_ms * 1'000, head.epoch});
    if (begun) return;
    throw Failure(Exit::refused, "no key was written: " + begun.error().message,
                  fmt::format("{}; or accept smaller fencing tokens with --keep-revisions",
                              advice_on_raising(known)));
}

void print_restored(const Output& output, const moving::Restored& restored,
                    const moving::RestorePlan& plan, std::uint64_t revision) {
    print_record(output,
                 {{"written", restored.written},
                  {"with_ttl", restored.timed},
                  {"expired", restored.expired},
                  {"keys", restored.present},
                  {"at", revision},
                  {"leases", std::uint64_t{plan.leases.size()}},
                  {"quotas", std::uint64_t{plan.quotas.size()}},
                  {"settings", std::uint64_t{plan.settings.size()}}},
                 fmt::format("restored {} keys ({} with a time to live or a lease), {} leases, {} "
                             "quotas and {} settings; the cluster holds {} keys",
                             restored.written, restored.timed, plan.leases.size(),
                             plan.quotas.size(), plan.settings.size(), restored.present));
}

Exit run_restore(Session& session) {
    const Options& options = session.options;
    if (options.on("keep-revisions") && (options.given("above") || options.on("volumes")))
        throw Failure(Exit::refused, "--keep-revisions cannot be used with --above or --volumes",
                      "those options raise the revisions, so give only one of them");
    if (options.on("volumes")) return begin_after_volumes(session);
    if (options.words.empty())
        throw Failure(Exit::refused, "FILE is missing",
                      "pass a backup file, for example: raftbus restore monday.rbb");
    const StateCopy copy = StateCopy::unpacked(session, options.words[0]);
    const auto plan = moving::RestorePlan::checked(session, copy.view());
    moving::check_machine(session, copy);
    keys::revoke_as_in(copy.counts().keyring, session);
    if (!options.on("keep-revisions")) {
        raise_revisions_above(session, copy);
        floor_of(session).compact_past_of(copy.revision());
    }
    if (copy.revision() != copy.head().revision)
        session.output.note(fmt::format("the keys are those of revision {}", copy.revision()));
    for (const std::string& warning : copy.warnings()) session.output.note("warning: " + warning);
    if (moving::restore_machine(session, copy))
        session.output.note("restored " +
                            machine_text(machine_of_cluster(copy.head().cluster_name)));
    const auto restored = moving::write_restore(session, copy.view(), plan);
    session.runner.note_change();
    print_restored(session.output, restored, plan, copy.revision());
    renew_scheduled_backups(session);
    return Exit::done;
}

std::vector<OptionSpec> restore_options() {
    return {
        {.name = "force",
         .help =
             "restore into a cluster that holds keys, and overwrite those that are in the backup"},
        {.name = "accept-new-replies",
         .help = "restore your own machine even if a stored command now gets another reply"},
        {.name = "at",
         .value = "REVISION",
         .help = "restore the state of this revision: an earlier one needs a history in the "
                 "backup, a later one needs --archive"},
        {.name = "archive",
         .value = "DIR",
         .help =
             "also apply the later changes in a node's archive, up to its end, --at or --until"},
        {.name = "until",
         .value = "MOMENT",
         .help = "apply the archive up to this time, for example '2026-12-25 14:02:11'"},
        {.name = "without",
         .value = "PARTS",
         .help = "leave out leases, quotas, settings or authentication (separated by commas); "
                 "without leases, "
                 "their keys get a time to live"},
        {.name = "above",
         .value = "REVISION",
         .help =
             "make new revisions greater than this one, such as the highest fencing token in use"},
        moving::kKeepRevisions,
        {.name = "volumes",
         .help = "only raise the revisions, after all data directories were restored from copies"},
        {.name = "window",
         .value = "N",
         .help = "number of writes in flight (default 256, at most 1024)"},
        kTmpOption};
}

}  // namespace

Verb restore_verb() {
    return {
        .name = "restore",
        .group = "Maintenance",
        .synopsis = "[FILE]",
        .summary = "write the state of a backup into an empty cluster",
        .details =
            "Restores keys and leases with their remaining time, quotas, settings and the state of "
            "your own machine. Sessions and "
            "credentials are not restored. Before the first write, the command checks the backup, "
            "the archive and the cluster's limits, and fails if anything cannot be restored. Keys "
            "get new revisions above all that the old cluster has used, so fencing tokens never "
            "decrease. If a restore is interrupted, repeat it with --force. The FILE - means "
            "stdin.\n"
            "If all nodes run on data directories that were restored from copies of their volumes, "
            "run raftbus restore --volumes once before clients connect. It raises the revisions, "
            "and ends old sessions and watches.",
        .options = restore_options(),
        .examples =
            {{{"raftbus restore monday.rbb -e 10.0.0.1:7238", "restore into a new cluster"},
              {"raftbus restore --volumes", "continue after all volumes were restored"},
              {"raftbus restore monday.rbb --archive /var/archive --until '2026-12-25 14:02:11'",
               "restore the state just before a mistake"}}},
        .words_max = 1,
        .in_shell = false,
        .run = run_restore};
}

}  // namespace raftbus::cli
