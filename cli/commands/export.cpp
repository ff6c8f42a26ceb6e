// SPDX-License-Identifier: MPL-2.0
// export: keys as JSON lines, for other programs and for people.
#include <fmt/format.h>

#include <cerrno>
#include <fstream>

#include "cli/commands/state_copy.hpp"
#include "cli/files.hpp"
#include "cli/json.hpp"
#include "cli/verb.hpp"
#include "messages/types.hpp"

namespace raftbus::cli {
namespace {

std::string line_of(std::string_view key, const KvFound& found, WallTime clock) {
    Value::Map map{{"key", Blob{std::string(key)}},
                   {"value", Blob{std::string(found.value)}},
                   {"revision", found.revision}};
    if (found.expires_at)
        map.emplace_back("ttl_ms", static_cast<std::uint64_t>(
                                       (found.expires_at.value - clock.value + 999) / 1000));
    return to_json(map);
}

std::string file_word(const Session& session) {
    return session.options.words.empty() ? "-" : session.options.words[0];
}

Exit run_export(Session& session) {
    const std::string path = file_word(session);
    const StateCopy copy = session.options.given("backup")
                               ? StateCopy::unpacked(session, session.options.text("backup"))
                               : StateCopy::fetched(session);
    std::ofstream file;
    errno = 0;
    if (path != "-") file.open(path, std::ios::binary | std::ios::trunc);
    std::ostream& out = path == "-" ? session.output.out : file;
    const auto check = [&] {
        if (!out)
            throw Failure(Exit::refused,
                          with_reason("cannot write " + (path == "-" ? "the output" : path)));
    };
    check();
    const WallTime clock = copy.archive().progress().clock;
    std::uint64_t keys = 0;
    const Status read = copy.archive().each(session.options.text("prefix"),
                                            [&](std::string_view key, const KvFound& found) {
                                                if (found.expires_at && found.expires_at <= clock)
                                                    return true;
                                                out << line_of(key, found, clock) << '\n';
                                                ++keys;
                                                return bool(out);
                                            });
    if (!read) throw Failure(Exit::refused, read.error().message, "try again");
    out.flush();
    check();
    session.output.note(
        fmt::format("exported {} keys as of revision {}", keys, copy.head().revision));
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
            "Each line is an object with key, value, revision and, if the key has a time to live, "
            "ttl_ms: what is left of it. Bytes that are not UTF-8 are written as {\"base64\": …}. "
            "Without FILE, or with -, the output is stdout.",
        .options =
            {{.name = "prefix", .value = "PREFIX", .help = "export only keys with this prefix"},
             {.name = "backup", .value = "FILE", .help = "read this backup instead of the cluster"},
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
