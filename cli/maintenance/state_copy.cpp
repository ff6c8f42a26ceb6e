// SPDX-License-Identifier: MPL-2.0
#include "cli/maintenance/state_copy.hpp"

#include <absl/time/time.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <ctime>
#include <filesystem>
#include <ranges>
#include <set>
#include <string>

#include "base/os/clock.hpp"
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

// `shown` is a local time, as if it were UTC. Returns two moments, the earlier first, if a change
// of the time zone's offset has repeated or skipped that time.
std::vector<WallTime> moments_of_local_time(absl::Time shown) {
    // absl::LocalTimeZone() would take a rule such as TZ=CET-1 for UTC.
    const auto offset_at = [](absl::Time moment) {
        const std::time_t seconds = absl::ToTimeT(moment);
        std::tm date{};
        ::localtime_r(&seconds, &date);
        return absl::Seconds(date.tm_gmtoff);
    };
    ::tzset();
    std::set<WallTime> all, occurring;
    for (const absl::Duration day : {-absl::Hours(24), absl::Hours(24)}) {
        const absl::Time moment = shown - offset_at(shown + day);
        all.emplace(absl::ToUnixMicros(moment));
        if (moment + offset_at(moment) == shown) occurring.emplace(absl::ToUnixMicros(moment));
    }
    auto moments = std::ranges::to<std::vector>(occurring.empty() ? all : occurring);
    if (moments.size() > 1 && moments.back() > wall_now()) moments.pop_back();
    return moments;
}

// "2026-12-25 14:02:11.048", in local time or, with a Z or " UTC", in UTC; the T of ISO 8601 may
// stand for the blank. Returns the moments that it can mean, or none without the option.
std::vector<WallTime> moments_from(const Options& options, std::string_view name) {
    if (!options.given(name)) return {};
    const std::string text = options.text(name);
    const std::string_view zone = text.ends_with(" UTC") ? " UTC" : text.ends_with('Z') ? "Z" : "";
    const std::string time = text.substr(0, text.size() - zone.size());
    absl::Time moment;
    if (!absl::ParseTime(time.contains('T') ? "%E4Y-%m-%dT%H:%M:%E*S" : "%E4Y-%m-%d %H:%M:%E*S",
                         time, &moment, nullptr) ||
        moment == absl::InfinitePast() || moment == absl::InfiniteFuture())
        refuse(options.find(name)->where, text, "is not a date and time",
               "write '2026-12-25 14:02:11' for local time, or 2026-12-25T14:02:11.048Z");
    if (zone.empty()) return moments_of_local_time(moment);
    return {WallTime(absl::ToUnixMicros(moment))};
}

void refuse_ambiguous(const std::string& time, bool by_zone, const std::set<LogIndex>& revisions) {
    if (revisions.size() < 2) return;
    const auto numbers = std::views::transform(revisions, &LogIndex::value);
    throw Failure(Exit::refused,
                  fmt::format("the time {} is ambiguous, because {}", time,
                              by_zone ? "summer time began or ended then"
                                      : "the node's clock was corrected around then"),
                  fmt::format("nothing was written; instead of --until, pass --at {}",
                              fmt::join(numbers, " or --at ")));
}

}  // namespace

const OptionSpec kTmpOption{.name = "tmp",
                            .value = "DIR",
                            .help = "directory for temporary files (default TMPDIR, or /tmp)"};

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
    const std::vector<WallTime> until = moments_from(options, "until");
    const bool archive = options.given("archive");
    if (at && !until.empty())
        throw Failure(Exit::refused, "--at and --until cannot be used together",
                      "pass either a revision or a time");
    if (!until.empty() && !archive)
        throw Failure(Exit::refused, "--until needs --archive",
                      "only the archive of a node records when keys were changed");
    if (!until.empty() && until.back() < made())
        throw Failure(Exit::refused, "the backup was made after that time", "use an older backup");
    if (!until.empty() && until.front() < made())
        throw Failure(
            Exit::refused,
            fmt::format("the local time {} is ambiguous, and the backup was made after its "
                        "first meaning, {}",
                        options.text("until"), auth::date_text(until.front())),
            "nothing was written; write the time in UTC");
    if (!at && head_.at && !archive) at = head_.at;
    if (at > head_.revision && !archive)
        throw Failure(
            Exit::refused,
            fmt::format("the backup ends with revision {}, before {}", head_.revision, *at),
            "restore reaches later revisions with the --archive of a node");
    open_view_at(std::min(at.value_or(head_.revision), head_.revision));
    if (archive && (!at || *at > head_.revision))
        apply_archive(options.text("archive"), at, until, options.text("until"));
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
                              const std::vector<WallTime>& until, const std::string& until_text) {
    const KvProgress& progress = stored_->progress();
    const auto configuration = decode_configuration(progress.configuration.body.view());
    ArchiveSpan span{configuration ? configuration->incarnation.id : 0,
                     progress.applied,
                     progress.clock,
                     made(),
                     {},
                     {}};
    if (!until.empty()) {
        refuse_ambiguous(until_text, until.size() > 1,
                         revisions_of_moments(directory, span, until));
        span.until = until.front();
    }
    if (at) span.up_to = LogIndex(*at);
    const Result<ArchiveEnd> end = read_archive(directory, span, *view_);
    std::string fault;
    if (!end)
        fault = end.error().message + archive_copy_fault(directory);
    else if (!at && until.empty())
        fault = unread_archive_file(directory, end->revision);
    if (!fault.empty())
        throw Failure(Exit::refused,
                      fmt::format("the archive in {} cannot be used: {}", directory, fault),
                      "nothing was written; use the archive of another node or another backup, or "
                      "name the last revision that you want with --at");
    revision_ = end->revision.value;
    warnings_.clear();  // the archive continues a local backup as well as any other
    if ((!at && until.empty()) || end->by_stop)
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
