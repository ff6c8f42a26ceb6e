// SPDX-License-Identifier: MPL-2.0
// export: keys as JSON lines, for other programs and for people.
#include <fmt/format.h>

#include <cerrno>
#include <fstream>

#include "cli/maintenance/backup_fetch.hpp"
#include "cli/maintenance/state_copy.hpp"
#include "cli/verb.hpp"
#include "toolkit/files.hpp"
#include "toolkit/input/file_kind.hpp"
#include "toolkit/json.hpp"

namespace raftbus::cli {
namespace {

std::string line_of(const StateView::Key& one) {
    Value::Map map{{"key", Blob{std::string(one.key)}},
                   {"value", Blob{std::string(one.value)}},
                   {"revision", one.revision}};
    if (one.ttl_ms) map.emplace_back("ttl_ms", one.ttl_ms);
    return to_json(map);
}

Exit run_export(Session& session) {
    const std::string path = session.options.word(0, "-");
    if (path != "-")
        refuse_overwriting(
            path, [](const FileKind& kind, std::string_view) { return kind.store == "raftbus"; });
    const StateCopy copy = session.options.given("backup")
                               ? StateCopy::unpacked(session, session.options.text("backup"))
                               : StateCopy::fetched(session);
    if (session.options.given("backup") && copy.head().local)
        session.output.note("warning: " + local_warning(copy.head()));
    std::ofstream file = path == "-" ? std::ofstream() : private_file(path);
    errno = 0;
    std::ostream& out = path == "-" ? session.output.out : file;
    const auto check = [&] {
        if (!out)
            throw Failure(Exit::refused,
                          with_reason("cannot write " + (path == "-" ? "the output" : path)));
    };
    check();
    std::uint64_t keys = 0;
    const auto read =
        copy.view().each(session.options.text("prefix"), [&](const StateView::Key& one) {
            ++keys;
            return bool(out << line_of(one) << '\n');
        });
    if (!read) throw Failure(Exit::refused, read.error().message, "try again");
    out.flush();
    check();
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
            "those. Only you can read FILE. Without FILE, or with -, the output goes to stdout.",
        .options =
            {{.name = "prefix", .value = "PREFIX", .help = "export only keys with this prefix"},
             {.name = "backup", .value = "FILE", .help = "read this backup instead of the cluster"},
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
