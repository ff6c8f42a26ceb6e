// SPDX-License-Identifier: MPL-2.0
#include "cli/maintenance/state_copy.hpp"

#include <absl/time/time.h>
#include <fmt/format.h>

#include <ctime>
#include <filesystem>
#include <set>
#include <string>

#include "base/program/input/file_kind.hpp"
#include "base/program/progress.hpp"
#include "base/types.hpp"
#include "cli/maintenance/backup_fetch.hpp"
#include "storage/audit/changes.hpp"

namespace raftbus::cli {
namespace {

// ---- explanations for an archive that was misplaced, compressed or converted

std::string archive_file_prefix() {
    return fmt::format("{}-", kArchiveName);
}

// Includes names with a further extension.
std::set<std::string> archive_file_names(const std::string& directory) {
    std::set<std::string> names;
    std::error_code error;
    for (std::filesystem::directory_iterator at(directory, error), end; !error && at != end;
         at.increment(error)) {
        const std::string name = at->path().filename();
        if (name.starts_with(archive_file_prefix()) && name.contains(".tsv")) names.insert(name);
    }
    return names;
}

std::string conversion_of(const std::string& path) {
    Input file = Input::of_file(path);
    const FileKind kind = FileKind::of(file);
    if (kind.name.starts_with("compressed") || kind.name.starts_with("UTF-16"))
        return fmt::format("{} is {}", path, kind.name);
    const std::string_view head = file.peek(4 << 10);
    if (head.starts_with("\xef\xbb\xbf")) return path + " was saved with a byte order mark";
    if (head.contains('\r')) return path + " has CRLF line endings; convert it back with dos2unix";
    return {};
}

// Describes a file with revisions after `reached` that the reader has skipped because of its name,
// such as archive-N.tsv.gz. Empty if no such file exists.
std::string unread_archive_file(const std::string& directory, LogIndex reached) {
    const std::set<std::string> names = archive_file_names(directory);
    for (const std::string& name : names) {
        const std::string plain = name.substr(0, name.find(".tsv")) + ".tsv";
        const LogIndex first(leading_number(name.substr(archive_file_prefix().size())));
        if (!names.contains(plain) && first > reached)
            return fmt::format("{} is not read; decompress or rename it to {}", name, plain);
    }
    return {};
}

// Returns the likely cause why the archive cannot be read, in parentheses after a space. Empty if
// the directory and its files look normal.
std::string archive_copy_fault(const std::string& directory) {
    std::error_code error;
    if (std::filesystem::is_regular_file(directory, error))
        return " (--archive takes a directory; extract a packed archive first)";
    const std::set<std::string> names = archive_file_names(directory);
    if (names.empty())
        return fmt::format(" (it has no files named {}*.tsv)", archive_file_prefix());
    std::string fault = unread_archive_file(directory, LogIndex());
    for (auto name = names.begin(); fault.empty() && name != names.end(); ++name)
        if (name->ends_with(".tsv")) fault = conversion_of(directory + "/" + *name);
    return fault.empty() ? fault : fmt::format(" ({})", fault);
}

// ---- options

std::string temporary_parent(const Options& options) {
    namespace fs = std::filesystem;
    std::error_code error;
    const fs::path parent =
        options.given("tmp") ? fs::path(options.text("tmp")) : fs::temp_directory_path(error);
    if (error || !fs::is_directory(parent, error))
        throw Failure(Exit::refused, "there is no directory " + parent.string(),
                      "name a directory for temporary files with --tmp");
    return parent;
}

// "2026-12-25 14:02:11.048", in local time or, with a Z or " UTC", in UTC; the T of ISO 8601 may
// stand for the blank.
std::optional<WallTime> moment_from(const Options& options, std::string_view name) {
    if (!options.given(name)) return std::nullopt;
    const std::string text = options.text(name);
    const std::string_view zone = text.ends_with(" UTC") ? " UTC" : text.ends_with('Z') ? "Z" : "";
    const std::string time = text.substr(0, text.size() - zone.size());
    absl::Time moment;
    if (!absl::ParseTime(time.contains('T') ? "%E4Y-%m-%dT%H:%M:%E*S" : "%E4Y-%m-%d %H:%M:%E*S",
                         time, &moment, nullptr) ||
        moment == absl::InfinitePast() || moment == absl::InfiniteFuture())
        refuse(options.find(name)->where, text, "is not a date and time",
               "write '2026-12-25 14:02:11' for local time, or 2026-12-25T14:02:11.048Z");
    if (!zone.empty()) return WallTime(absl::ToUnixMicros(moment));
    // absl::LocalTimeZone() would take a rule such as TZ=CET-1 for UTC.
    std::tm date = absl::ToTM(moment, absl::UTCTimeZone());
    date.tm_isdst = -1;
    return WallTime(
        absl::ToUnixMicros(moment + absl::Seconds(std::mktime(&date) - absl::ToTimeT(moment))));
}

}  // namespace

const OptionSpec kTmpOption{
    .name = "tmp",
    .value = "DIR",
    .help = "directory for the unpacked state while the command runs (default TMPDIR, or /tmp)"};

StateCopy::StateCopy(Session& session)
    : scratch_(std::make_unique<ScratchDirectory>("raftbus", temporary_parent(session.options))),
      files_(std::make_unique<DirectoryIntake>(scratch_->path + "/state")) {}

StateCopy StateCopy::fetched(Session& session, std::uint64_t at, node::BackupWriter* also) {
    StateCopy copy(session);
    fetch_backup(
        session,
        [&](const node::BackupHead& head) {
            copy.head_ = head;
            copy.head_.at = at;
            if (also) also->begin(copy.head_);
        },
        [&](std::string_view bytes) {
            if (also) also->add(bytes);
            if (!copy.files_->append(bytes))
                throw Failure(Exit::refused,
                              "there is no free space in " + copy.files_->directory(),
                              "name another directory with --tmp");
        });
    or_refuse(copy.files_->finish(), "try again");
    copy.open(session, "the state that the node sent");
    return copy;
}

StateCopy StateCopy::unpacked(Session& session, const std::string& path) {
    StateCopy copy(session);
    {
        Progress progress(session.output);
        const auto show = [&](auto done, auto all) { progress.bytes("unpacking", done, all); };
        copy.head_ = or_refuse(node::unpack_backup(path, *copy.files_, show),
                               "use another copy of the file, or another backup");
    }
    if (copy.head_.local) copy.warnings_.push_back(node::local_warning(copy.head_));
    copy.open(session, path);
    return copy;
}

void StateCopy::open(Session& session, const std::string& what) {
    const auto refuse = [&](const Error& error) {
        throw Failure(Exit::refused, fmt::format("{}: {}", what, error.message),
                      error.newer_format ? "" : "use another backup");
    };
    auto archive = KvArchive::open(files_->directory());
    if (!archive) refuse(archive.error());
    stored_ = std::move(*archive);
    Progress progress(session.output);
    const std::uint64_t all = stored_->bytes();
    const auto counts = node::verify_state(
        *stored_, head_, [&](std::uint64_t done) { progress.bytes("checking", done, all); });
    if (!counts) refuse(counts.error());
    counts_ = *counts;
    try {
        open_view(session.options);
    } catch (const DiskFailed& failed) {
        throw Failure(Exit::refused, failed.what(), "name another directory with --tmp");
    }
}

void StateCopy::open_view(const Options& options) {
    std::optional<std::uint64_t> at = options.number("at");
    const auto until = moment_from(options, "until");
    const bool archive = options.given("archive");
    if (at && until)
        throw Failure(Exit::refused, "--at and --until cannot be used together",
                      "pass either a revision or a time");
    if (until && !archive)
        throw Failure(Exit::refused, "--until needs --archive",
                      "only the archive of a node records when keys were changed");
    if (until && *until < made())
        throw Failure(Exit::refused, "the backup was made after that time", "use an older backup");
    if (!at && head_.at && !archive) at = head_.at;
    if (at > head_.revision && !archive)
        throw Failure(
            Exit::refused,
            fmt::format("the backup ends with revision {}, before {}", head_.revision, *at),
            "restore reaches later revisions with the --archive of a node");
    open_view_at(std::min(at.value_or(head_.revision), head_.revision));
    if (archive && (!at || *at > head_.revision)) apply_archive(options.text("archive"), at, until);
}

void StateCopy::open_view_at(std::uint64_t revision) {
    const bool back = revision < head_.revision;
    auto view = StateView::open(
        *stored_, made(), back ? std::optional(LogIndex(revision)) : std::nullopt, scratch_->path);
    if (!view && !back) throw Failure(Exit::refused, view.error().message, "use another backup");
    if (!view)
        throw Failure(
            Exit::refused,
            fmt::format("the state of revision {} cannot go back to {}: {}", head_.revision,
                        revision, view.error().message),
            "restore an older backup with the --archive of a node; to keep a history from "
            "now on, run: raftbus config set history 1h");
    view_ = std::move(*view);
    revision_ = revision;
    if (!back) return;
    warnings_.push_back(
        fmt::format("the history records only keys: quotas and settings are those of revision {}",
                    head_.revision));
    if (view_->lost_leases())
        warnings_.push_back(
            "a history from before cluster version 9 does not record leases: a key that lost its "
            "lease before that upgrade gets a time to live instead");
}

void StateCopy::apply_archive(const std::string& directory, std::optional<std::uint64_t> at,
                              std::optional<WallTime> until) {
    const KvProgress& progress = stored_->progress();
    const auto configuration = decode_configuration(progress.configuration.body.view());
    ArchiveSpan span{configuration ? configuration->incarnation.id : 0,
                     progress.applied,
                     progress.clock,
                     made(),
                     {},
                     until};
    if (at) span.up_to = LogIndex(*at);
    const Result<ArchiveEnd> end = read_archive(directory, span, *view_);
    std::string fault;
    if (!end)
        fault = end.error().message + archive_copy_fault(directory);
    else if (!at && !until)
        fault = unread_archive_file(directory, end->revision);
    if (!fault.empty())
        throw Failure(Exit::refused,
                      fmt::format("the archive in {} cannot be used: {}", directory, fault),
                      "nothing was written; use the archive of another node or another backup, or "
                      "name the last revision that you want with --at");
    revision_ = end->revision.value;
    warnings_.clear();  // the archive continues a local backup as well as any other
    if ((!at && !until) || end->by_stop)
        warnings_.push_back(fmt::format(
            "the archive ends with revision {} of {}; if the cluster continued without that node, "
            "restore from the archive of another one, into an empty cluster",
            revision_, auth::date_text(end->time)));
    if (view_->approximate())
        warnings_.push_back(
            "an older release wrote part of this archive, and recorded only keys: its changes of "
            "leases, quotas and settings are missing, and a key that it wrote with a lease gets a "
            "time to live instead");
}

}  // namespace raftbus::cli
