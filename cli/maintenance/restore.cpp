// SPDX-License-Identifier: MPL-2.0
// restore: writes the state of a backup into a cluster.
#include <fmt/format.h>

#include "cli/auth/actions.hpp"
#include "cli/maintenance/machine_restore.hpp"
#include "cli/maintenance/restore_writer.hpp"
#include "cli/maintenance/scheduled_backups.hpp"
#include "cli/maintenance/state_copy.hpp"
#include "cli/maintenance/succession.hpp"
#include "cli/migrate/revision_floor.hpp"
#include "cli/runner.hpp"
#include "messages/peers/machine_cluster.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::cli {
namespace {

moving::RevisionFloor floor_of(Session& session) {
    return {*session.client, [&session](std::string_view text) { session.output.note(text); }};
}

using moving::Rule;

constexpr moving::Policy kRestorePolicy{.incomplete_source = Rule::warn(),
                                        .skipped_keys = Rule::refuse(),
                                        .other_source = Rule::accept(),
                                        .emptied_target = Rule::refuse(),
                                        .used_target = Rule::needs("force"),
                                        .held_lock = Rule::warn(),
                                        .expiring_overwrite = Rule::warn(),
                                        .protection = Rule::needs("authentication"),
                                        .capacity = Rule::refuse(),
                                        .revisions = Rule::refuse()};

// Makes the cluster's revisions greater than any that a client of the old cluster can remember.
// Sessions and watches end with an error that names the restore.
void begin_incarnation(Session& session, const moving::RestoredData& data) {
    const blocking::Reply reply = floor_of(session).incarnate_for(data);
    session.output.note(fmt::format("revisions continue from {}",
                                    blocking::succeeded(reply).body[Field::revision].number()));
}

Exit begin_after_volumes(Session& session) {
    if (!session.options.words.empty())
        throw Failure(Exit::refused, "--volumes takes no FILE",
                      "raftbus restore --volumes is for nodes that run on restored directories");
    const std::uint64_t known = session.options.number("above").value_or(0);
    moving::Plan plan;
    floor_of(session).check_incarnate(known, plan);
    if (!moving::Approved::of(session, std::move(plan), kRestorePolicy)) return Exit::done;
    moving::carry_out(session, "restore", "", [&] {
        keys::suspend_others(session);
        begin_incarnation(session, {known});
    });
    print_record(session.output, {{"restored", "volumes"}},
                 "revisions were raised; earlier sessions and watches end with an error that names "
                 "the restore");
    renew_scheduled_backups(session);
    return Exit::done;
}

moving::RestoredData restored_data(const Options& options, const StateCopy& copy) {
    const node::BackupHead& head = copy.head();
    return {std::max({head.revision, copy.revision(), options.number("above").value_or(0)}),
            head.revision, head.made_ms * 1'000, head.epoch};
}

// The users come first, so that no key is ever served without its protection.
moving::Restored write_all_parts(Session& session, const StateCopy& copy,
                                 const moving::Approved& plan, const moving::RestoreParts& parts) {
    if (!moving::omits_authentication(session.options))
        keys::restore_accounts(copy.counts().keyring.accounts(), session);
    keys::restore_users(parts.users, session);
    keys::revoke_all(parts.revoked, session);
    if (!session.options.on("keep-revisions")) {
        begin_incarnation(session, restored_data(session.options, copy));
        floor_of(session).compact_past_of(copy.revision());
    }
    if (moving::restore_machine(session, copy))
        session.output.note("restored " +
                            machine_text(machine_of_cluster(copy.head().cluster_name)));
    return moving::write_restore(session, copy.view(), plan, parts);
}

Value::Map fields_of_parts(const moving::RestoreParts& parts, std::uint64_t revision) {
    return {{"at", revision},
            {"users", std::uint64_t{parts.users.size()}},
            {"leases", std::uint64_t{parts.leases.size()}},
            {"quotas", std::uint64_t{parts.quotas.size()}},
            {"settings", std::uint64_t{parts.settings.size()}}};
}

void print_restored(const Output& output, const moving::Restored& restored,
                    const moving::RestoreParts& parts, std::uint64_t revision) {
    Value::Map record{{"written", restored.written},
                      {"with_ttl", restored.timed},
                      {"expired", restored.expired},
                      {"keys", restored.present}};
    record.append_range(fields_of_parts(parts, revision));
    print_record(output, record,
                 fmt::format("restored {} keys ({} with a time to live or a lease), {} leases, {} "
                             "quotas and {} settings; the cluster holds {} keys",
                             restored.written, restored.timed, parts.leases.size(),
                             parts.quotas.size(), parts.settings.size(), restored.present));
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
    moving::Plan plan;
    const moving::RestoreParts parts = moving::plan_restore(session, copy, plan);
    moving::check_machine(session, copy);
    const Succession succession(session, copy);
    if (!options.on("keep-revisions"))
        floor_of(session).check_incarnate(restored_data(options, copy).known, plan);
    for (const std::string& warning : copy.warnings())
        plan.findings.push_back({&moving::Policy::incomplete_source, warning});
    plan.details = fields_of_parts(parts, copy.revision());
    const auto approved = moving::Approved::of(session, std::move(plan), kRestorePolicy);
    if (copy.revision() != copy.head().revision)
        session.output.note(fmt::format("the keys are those of revision {}", copy.revision()));
    keys::list_restored(parts.users, session);
    if (!approved) return Exit::done;
    moving::Restored restored;
    moving::carry_out(session, "restore", "repeat the restore with --force", [&] {
        restored = write_all_parts(session, copy, *approved, parts);
        succession.announce();
    });
    print_restored(session.output, restored, parts, copy.revision());
    renew_scheduled_backups(session);
    return Exit::done;
}

std::vector<OptionSpec> restore_options() {
    return {
        {.name = "force",
         .help =
             "restore into a cluster that holds keys, and overwrite those that are in the backup"},
        moving::kDryRun,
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
        kSuccessorOption,
        {.name = "volumes",
         .help = "only raise the revisions, after all data directories were restored from copies"},
        {.name = "window",
         .value = "N",
         .help = "number of writes in flight (default and at most 1024)"},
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
            "your own machine. Users with key files are restored as suspended. Sessions and the "
            "credentials of nodes are not restored. Before the first write, the command checks the "
            "backup, "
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
