// SPDX-License-Identifier: MPL-2.0
#include "cli/commands/state_copy.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <chrono>
#include <ctime>
#include <filesystem>
#include <random>

#include "cli/progress.hpp"
#include "client/endpoints.hpp"
#include "messages/crc32c.hpp"
#include "messages/types.hpp"
#include "storage/audit/changes.hpp"
#include "storage/disk/disk.hpp"

namespace raftbus::cli {
namespace {

using namespace std::chrono_literals;
namespace fs = std::filesystem;

// A large state takes time to flush.
constexpr std::chrono::microseconds kBeginPatience = 60s;

std::string fresh_directory(const Options& options) {
    std::error_code error;
    const fs::path parent =
        options.given("tmp") ? fs::path(options.text("tmp")) : fs::temp_directory_path(error);
    if (error || !fs::is_directory(parent, error))
        throw Failure(Exit::refused, "there is no directory " + parent.string(),
                      "name a directory for temporary files with --tmp");
    std::random_device device;
    return (parent / fmt::format("raftbus-{}-{:08x}", ::getpid(), device())).string();
}

const Value& sound(const Value& piece) {
    const std::string_view bytes = piece["bytes"].text();
    if (crc32c(bytes) == piece["crc"].number()) return piece;
    throw Failure(Exit::refused, "a piece of the backup was damaged on its way", "try again");
}

BackupHead head_of(const Value& piece, const Value& status) {
    using std::chrono::duration_cast;
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    BackupHead head;
    head.cluster = status["cluster"].text();
    head.node = status["node"].number();
    head.version = status["version"].text();
    head.revision = piece["revision"].number();
    head.term = piece["term"].number();
    head.digest = piece["digest"].text();
    head.time_us = piece["time_us"].number();
    head.size = piece["size"].number();
    head.made_ms =
        static_cast<std::uint64_t>(duration_cast<std::chrono::milliseconds>(now).count());
    return head;
}

// "2026-12-25 14:02:11.048", in local time or, with a Z, in UTC; the T of ISO 8601 may stand for
// the blank.
std::optional<WallTime> moment_from(const Options& options, std::string_view name) {
    if (!options.given(name)) return std::nullopt;
    const std::string text = options.text(name);
    std::tm date{.tm_isdst = -1};
    const char* end =
        ::strptime(text.c_str(), text.find('T') != std::string::npos ? "%FT%T" : "%F %T", &date);
    std::string_view rest = end ? end : "?";
    const bool utc = rest.ends_with('Z');
    rest.remove_suffix(utc);
    const auto us =
        rest.empty() ? 0 : number_from((std::string(rest.substr(1)) + "000000").substr(0, 6));
    if (!us || (!rest.empty() && (!rest.starts_with('.') || rest.size() > 7)))
        refuse(options.find(name)->where, text, "is not a moment",
               "write '2026-12-25 14:02:11' for local time, or 2026-12-25T14:02:11.048Z");
    return WallTime((utc ? ::timegm(&date) : std::mktime(&date)) * 1'000'000 +
                    static_cast<std::int64_t>(*us));
}

}  // namespace

const OptionSpec kTmpOption{
    .name = "tmp",
    .value = "DIR",
    .help = "directory for the unpacked state while the command runs (default TMPDIR, or /tmp)"};

// All pieces come from one node. It has just answered a linearizable read, so it has applied
// everything that was acknowledged before.
void fetch_backup(Session& session, const std::function<void(const BackupHead&)>& begin,
                  const std::function<void(std::string_view)>& add) {
    const Reply read =
        session.client->call({{"op", "SCAN"}, {"start", ""}, {"end", ""}}, Effect::reads);
    succeeded(read);
    Client node({read.endpoint}, session.client->timeout(), session.client->key());
    const Value status = succeeded(node.call({{"op", "STATUS"}}, Effect::reads)).body;
    Client patient({read.endpoint}, std::max(session.client->timeout(), kBeginPatience),
                   session.client->key());
    Value piece = succeeded(patient.call({{"op", "BACKUP"}}, Effect::writes)).body;
    const std::uint64_t backup = piece["backup"].number(), size = piece["size"].number();
    CHECK(backup < kIndexEnd);
    begin(head_of(piece, status));
    Progress progress(session.output);
    for (std::uint64_t at = 0;;) {
        const std::string_view bytes = sound(piece)["bytes"].text();
        if (piece["offset"].number() != at || (bytes.empty() && at < size))
            throw Failure(Exit::refused,
                          "the node sent another piece of the backup than it was asked for",
                          "use the same release here and on all nodes");
        add(bytes);
        at += bytes.size();
        progress.bytes("reading", at, size);
        if (at >= size) return;
        const Reply next =
            node.call({{"op", "BACKUP"}, {"backup", backup}, {"offset", at}}, Effect::reads);
        if (next.error() == "BAD_REQUEST")
            throw Failure(Exit::not_executed,
                          fmt::format("the node at {} no longer has the backup: it was restarted, "
                                      "or the backup was not read for too long",
                                      short_form(read.endpoint)),
                          "try again");
        piece = succeeded(next).body;
    }
}

StateCopy::StateCopy(Session& session)
    : files_(std::make_unique<DirectoryIntake>(fresh_directory(session.options))) {}

StateCopy StateCopy::fetched(Session& session, std::uint64_t at, BackupWriter* also) {
    StateCopy copy(session);
    fetch_backup(
        session,
        [&](const BackupHead& head) {
            copy.head_ = head;
            copy.head_.at = at;
            if (also) also->begin(copy.head_);
        },
        [&](std::string_view bytes) {
            if (also) also->add(bytes);
            if (!copy.files_->append(bytes))
                throw Failure(Exit::refused, "no room in " + copy.files_->directory(),
                              "name another directory with --tmp");
        });
    if (const Status whole = copy.files_->finish(); !whole)
        throw Failure(Exit::refused, whole.error().message, "try again");
    copy.open(session, "what the node sent");
    return copy;
}

StateCopy StateCopy::unpacked(Session& session, const std::string& path) {
    StateCopy copy(session);
    {
        Progress progress(session.output);
        const auto head = unpack_backup(path, *copy.files_, [&](auto done, auto all) {
            progress.bytes("unpacking", done, all);
        });
        if (!head)
            throw Failure(Exit::refused, head.error().message,
                          "use another copy of the file, or another backup");
        copy.head_ = *head;
    }
    copy.open(session, path);
    return copy;
}

void StateCopy::open(Session& session, const std::string& what) {
    const auto refuse = [&](const std::string& why) {
        throw Failure(Exit::refused, fmt::format("{}: {}", what, why), "use another backup");
    };
    auto archive = KvArchive::open(files_->directory());
    if (!archive) refuse(archive.error().message);
    archive_ = std::move(*archive);
    Progress progress(session.output);
    const std::uint64_t all = archive_->bytes();
    const auto damages =
        archive_->verify([&](std::uint64_t done) { progress.bytes("checking", done, all); });
    if (!damages.empty()) refuse(fmt::format("{}: {}", damages[0].file, damages[0].what));
    const auto counts = archive_->count();
    if (!counts) refuse(counts.error().message);
    counts_ = *counts;
    const KvProgress& progress_of = archive_->progress();
    if (progress_of.applied.index.value != head_.revision ||
        progress_of.applied.term.value != head_.term ||
        fmt::format("{:016x}", progress_of.digest) != head_.digest)
        refuse("its header does not match the state in it");
    revision_ = move_as_asked(session.options);
}

void StateCopy::go_back_to(std::uint64_t revision) {
    if (revision > head_.revision)
        throw Failure(
            Exit::refused,
            fmt::format("the backup ends with revision {}, before {}", head_.revision, revision),
            "restore reaches later revisions with the --archive of a node");
    if (const Status there = archive_->go_back_to(LogIndex(revision)); !there)
        throw Failure(Exit::refused,
                      fmt::format("the state of revision {} cannot go back to {}: {}",
                                  head_.revision, revision, there.error().message),
                      "restore an older backup with the --archive of a node; for the future: "
                      "raftbus config set history 1h");
}

std::uint64_t StateCopy::move_as_asked(const Options& options) {
    std::optional<std::uint64_t> at = options.number("at");
    const auto until = moment_from(options, "until");
    if (at && until)
        throw Failure(Exit::refused, "--at and --until cannot be used together",
                      "name either a revision or a moment");
    if (until && !options.given("archive"))
        throw Failure(Exit::refused, "--until needs --archive",
                      "only the archive of a node knows when keys were changed");
    if (until && until->value < static_cast<std::int64_t>(head_.made_ms * 1000))
        throw Failure(Exit::refused, "the backup was made after that moment",
                      "use an older backup");
    if (!at && head_.at && !options.given("archive")) at = head_.at;
    if (!options.given("archive") || (at && *at <= head_.revision)) {
        if (at) go_back_to(*at);
        return at.value_or(head_.revision);
    }
    const auto configuration = decode_configuration(archive_->progress().configuration.body.view());
    ArchiveSpan span{
        configuration ? configuration->incarnation.id : 0, LogIndex(head_.revision), {}, until};
    if (at) span.up_to = LogIndex(*at);
    ChangeSinkOf amend([&](const Change& change) { archive_->amend(change); });
    const Result<LogIndex> reached = read_archive(options.text("archive"), span, amend);
    if (!reached)
        throw Failure(Exit::refused,
                      fmt::format("the archive in {} cannot be used: {}", options.text("archive"),
                                  reached.error().message),
                      "use the archive of another node, another backup, or an earlier revision");
    return reached->value;
}

}  // namespace raftbus::cli
