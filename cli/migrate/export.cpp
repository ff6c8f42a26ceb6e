// SPDX-License-Identifier: MPL-2.0
// export: keys as JSON lines, for other programs and for people.
#include <fmt/format.h>

#include <cerrno>
#include <optional>

#include "base/program/files.hpp"
#include "base/program/input/file_kind.hpp"
#include "base/program/interrupt.hpp"
#include "base/program/json.hpp"
#include "base/program/whole_file.hpp"
#include "cli/maintenance/backup_fetch.hpp"
#include "cli/maintenance/state_copy.hpp"
#include "cli/migrate/spool.hpp"
#include "cli/verb.hpp"

namespace raftbus::cli {
namespace {

constexpr std::size_t kPieceBytes = 64 << 10;

using WriteText = std::function<void(std::string_view)>;

Value::Map fields_of_key(const StateView::Key& one) {
    Value::Map map{{"key", Blob{std::string(one.key)}},
                   {"value", Blob{std::string(one.value)}},
                   {"revision", one.revision}};
    if (one.ttl_ms) map.emplace_back("ttl_ms", one.ttl_ms);
    return map;
}

// Writes keys as lines. The first and the last line are marked, so that an import notices an export
// that was cut, although every line is a key. Invariant: the newest key is not written yet.
class ExportLines {
public:
    explicit ExportLines(WriteText write) : write_(std::move(write)) {}

    void add(const StateView::Key& one) {
        if (keys_ > 0) piece_ += to_json(std::move(newest_)) + '\n';
        if (piece_.size() >= kPieceBytes) write_(std::exchange(piece_, {}));
        newest_ = fields_of_key(one);
        if (keys_++ == 0) newest_.emplace_back("first", true);
    }
    // Returns the number of keys.
    std::uint64_t finish() {
        if (keys_ == 0) return 0;
        newest_.emplace_back("last", true);
        write_(piece_ + to_json(std::move(newest_)) + '\n');
        return keys_;
    }

private:
    const WriteText write_;
    std::uint64_t keys_ = 0;
    Value::Map newest_;
    std::string piece_;
};

// These two functions return the revision of the keys.
std::uint64_t export_copy(const StateCopy& copy, const std::string& prefix, ExportLines& lines) {
    const auto read = copy.view().each(prefix, [&](const StateView::Key& one) {
        lines.add(one);
        return true;
    });
    if (!read) throw Failure(Exit::refused, read.error().message, "try again");
    return copy.revision();
}

std::uint64_t export_keys(Session& session, ExportLines& lines) {
    const std::string prefix = session.options.text("prefix");
    if (session.options.given("backup")) {
        const StateCopy copy = StateCopy::unpacked(session, session.options.text("backup"));
        if (copy.head().local) session.output.note("warning: " + node::local_warning(copy.head()));
        return export_copy(copy, prefix, lines);
    }
    const auto revision = fetch_keys(session, prefix, [&](const ViewedKey& key) {
        lines.add({key.key, key.value, key.revision, key.left_ms.value_or(0)});
    });
    // A node of the previous release can send only a whole backup.
    return revision ? *revision : export_copy(StateCopy::fetched(session), prefix, lines);
}

void write_to_stdout(const Output& output, std::string_view text) {
    errno = 0;
    if (!(output.out << text << std::flush))
        throw Failure(Exit::refused, with_reason("cannot write the output"));
}

void write_spooled(moving::Spool& spool, const WriteText& write) {
    spool.rewind();
    std::string piece(kPieceBytes, '\0');
    while (const std::size_t size = spool.read(piece)) write({piece.data(), size});
}

Exit run_export(Session& session) {
    const std::string path = session.options.word(0, "-");
    if (!is_stream(path)) {
        refuse_overwriting(
            path, [](const FileKind& kind, std::string_view) { return kind.store == "raftbus"; });
        refuse_replacing(path, session.options.on("force"));
    }
    std::optional<WholeFile> file;
    if (path != "-") file.emplace(path, session.options.on("force"));
    const WriteText write = [&](std::string_view text) {
        throw_if_interrupted();
        if (!file) return write_to_stdout(session.output, text);
        file->add(text);
    };
    // The reader of a stream may pause for any time, but the node's view holds disk space and ends.
    std::optional<moving::Spool> spool;
    if (is_stream(path) && !session.options.given("backup"))
        spool.emplace(moving::spool_directory(session.options));
    ExportLines lines([&](std::string_view text) { spool ? spool->add(text) : write(text); });
    const std::uint64_t revision = export_keys(session, lines);
    const std::uint64_t keys = lines.finish();
    if (spool) write_spooled(*spool, write);
    if (file) file->finish();
    session.output.note(fmt::format("exported {} keys as of revision {}", keys, revision));
    return Exit::done;
}

}  // namespace

Verb export_verb() {
    return {
        .name = "export",
        .group = "Maintenance",
        .synopsis = "[FILE]",
        .summary = "write keys, as of one revision, as JSON lines",
        .details =
            "Each line is an object with key, value and revision. A key with a time to live or a "
            "lease also has ttl_ms, its remaining time. Bytes that are not UTF-8 are written as "
            "{\"base64\": …}. Leases, quotas and settings are not exported: use raftbus backup for "
            "those. The first line also has first, and the last line last, so that import notices "
            "a cut.\n"
            "FILE appears once it is complete and on disk, and only you can read it. Without FILE, "
            "or with -, the output goes to stdout. A cluster's keys then pass through a temporary "
            "file of the output's size, so that the reader may pause for any time.",
        .options =
            {{.name = "prefix", .value = "PREFIX", .help = "export only keys with this prefix"},
             {.name = "backup", .value = "FILE", .help = "read this backup instead of the cluster"},
             {.name = "force", .help = "replace FILE if it exists"},
             kBackupConsistency,
             kTmpOption},
        .examples = {{{"raftbus export keys.jsonl", "export all keys"},
                      {"raftbus export --prefix user/ | jq .key",
                       "list the keys under a prefix, in a script"},
                      {"raftbus export --backup monday.rbb | grep colour",
                       "look up an old value in a backup"}}},
        .words_max = 1,
        .in_shell = false,
        .run = run_export};
}

}  // namespace raftbus::cli
