// SPDX-License-Identifier: MPL-2.0
// export: keys as JSON lines, for other programs and for people.
#include <fmt/format.h>

#include <cerrno>
#include <filesystem>
#include <fstream>

#include "base/program/files.hpp"
#include "base/program/input/file_kind.hpp"
#include "base/program/interrupt.hpp"
#include "base/program/json.hpp"
#include "base/program/whole_file.hpp"
#include "cli/maintenance/backup_fetch.hpp"
#include "cli/maintenance/state_copy.hpp"
#include "cli/verb.hpp"

namespace raftbus::cli {
namespace {

using WriteText = std::function<void(std::string_view)>;

Value::Map fields_of_key(const StateView::Key& one) {
    Value::Map map{{"key", Blob{std::string(one.key)}},
                   {"value", Blob{std::string(one.value)}},
                   {"revision", one.revision}};
    if (one.ttl_ms) map.emplace_back("ttl_ms", one.ttl_ms);
    return map;
}

// Returns the number of keys. The first and the last line are marked, so that an import notices an
// export that was cut, although every line is a key.
std::uint64_t write_lines(StateView& view, const std::string& prefix, const WriteText& write) {
    constexpr std::size_t kPieceBytes = 64 << 10;
    std::uint64_t keys = 0;
    Value::Map newest;
    std::string piece;
    const auto read = view.each(prefix, [&](const StateView::Key& one) {
        if (keys > 0) piece += to_json(std::move(newest)) + '\n';
        if (piece.size() >= kPieceBytes) write(std::exchange(piece, {}));
        newest = fields_of_key(one);
        if (keys++ == 0) newest.emplace_back("first", true);
        return true;
    });
    if (!read) throw Failure(Exit::refused, read.error().message, "try again");
    if (keys == 0) return 0;
    newest.emplace_back("last", true);
    write(piece + to_json(std::move(newest)) + '\n');
    return keys;
}

// A pipe or a device cannot be replaced, and holds nothing that could be lost.
bool is_stream(const std::string& path) {
    std::error_code error;
    return path == "-" || std::filesystem::is_other(std::filesystem::status(path, error)) ||
           path.starts_with("/dev/std") || path.starts_with("/dev/fd/");
}

std::uint64_t export_to_stream(Session& session, StateView& view, const std::string& path) {
    std::ofstream file = path == "-" ? std::ofstream() : private_file(path);
    std::ostream& out = path == "-" ? session.output.out : file;
    return write_lines(view, session.options.text("prefix"), [&](std::string_view text) {
        errno = 0;
        if (!(out << text << std::flush))
            throw Failure(Exit::refused,
                          with_reason("cannot write " + (path == "-" ? "the output" : path)));
    });
}

std::uint64_t export_to_file(Session& session, StateView& view, const std::string& path) {
    WholeFile file(path);
    const std::uint64_t keys =
        write_lines(view, session.options.text("prefix"), [&](std::string_view text) {
            throw_if_interrupted();
            file.add(text);
        });
    file.finish();
    return keys;
}

Exit run_export(Session& session) {
    const std::string path = session.options.word(0, "-");
    const bool streams = is_stream(path);
    if (!streams) {
        refuse_overwriting(
            path, [](const FileKind& kind, std::string_view) { return kind.store == "raftbus"; });
        refuse_replacing(path, session.options.on("force"));
    }
    const StateCopy copy = session.options.given("backup")
                               ? StateCopy::unpacked(session, session.options.text("backup"))
                               : StateCopy::fetched(session);
    if (session.options.given("backup") && copy.head().local)
        session.output.note("warning: " + node::local_warning(copy.head()));
    const std::uint64_t keys = streams ? export_to_stream(session, copy.view(), path)
                                       : export_to_file(session, copy.view(), path);
    session.output.note(fmt::format("exported {} keys as of revision {}", keys, copy.revision()));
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
            "or with -, the output goes to stdout.",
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
