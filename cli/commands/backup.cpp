// SPDX-License-Identifier: MPL-2.0
// backup, restore: the state of a cluster as one file, and back.
#include <fmt/format.h>

#include <chrono>
#include <ctime>
#include <filesystem>
#include <thread>

#include "cli/commands/state_copy.hpp"
#include "cli/keys/actions.hpp"
#include "cli/progress.hpp"
#include "cli/verb.hpp"
#include "client/bulk.hpp"
#include "client/display.hpp"
#include "messages/raft/membership.hpp"
#include "process/clock.hpp"

namespace raftbus::cli {
namespace {

using namespace std::chrono_literals;

// A cluster that has just been formed agrees on the newest version within this time.
constexpr auto kVersionPatience = 6s;
constexpr auto kVersionPause = 100ms;

Value::Map record_of(const BackupHead& head) {
    return {{"cluster", head.cluster},   {"node", head.node},
            {"revision", head.revision}, {"term", head.term},
            {"digest", head.digest},     {"time_us", head.time_us},
            {"made_ms", head.made_ms},   {"size", head.size},
            {"version", head.version},   {"at", head.at ? head.at : head.revision}};
}

std::string line_of(const BackupHead& head) {
    return fmt::format("cluster {} up to revision {}, {}, made {}", in_quotes(head.cluster),
                       head.at ? head.at : head.revision, bytes_text(head.size),
                       auth::date_text(WallTime(static_cast<std::int64_t>(head.made_ms * 1000))));
}

Exit verify(Session& session, const std::string& path) {
    const StateCopy copy = StateCopy::unpacked(session, path);
    Value::Map record = record_of(copy.head());
    record.emplace_back("keys", copy.counts().keys);
    record.emplace_back("sound", true);
    print_record(session.output, record,
                 fmt::format("sound: {}, {} keys", line_of(copy.head()), copy.counts().keys));
    return Exit::done;
}

Exit run_backup(Session& session) {
    const std::string& path = session.options.words[0];
    if (session.options.on("verify")) return verify(session, path);
    if (path == "-" && session.output.out_terminal)
        throw Failure(Exit::refused, "a backup is not text that a terminal can show",
                      "name a file, or redirect the output");
    std::error_code error;
    if (path != "-" && std::filesystem::exists(path, error) && !session.options.on("force"))
        throw Failure(Exit::refused, path + " already exists",
                      "name another file, or replace this one with --force");
    BackupWriter writer(path, session.output.out);
    BackupHead kept;
    if (const auto at =
            session.options.number("at"))  // only the state tells how far back it reaches
        kept = StateCopy::fetched(session, *at, &writer).head();
    else
        fetch_backup(
            session, [&](const BackupHead& head) { writer.begin(kept = head); },
            [&](std::string_view bytes) { writer.add(bytes); });
    writer.finish();
    if (path == "-") {
        session.output.note(line_of(kept));
        return Exit::done;
    }
    Value::Map record = record_of(kept);
    record.emplace_back("file", path);
    print_record(session.output, record, fmt::format("{}: {}", path, line_of(kept)));
    return Exit::done;
}

// The number of keys in the cluster, none of which is longer than `longest`.
std::uint64_t count_keys(Client& client, std::size_t longest) {
    const std::string end(longest + 1, '\xff');
    std::uint64_t keys = 0;
    for (std::string start;;) {
        const Reply reply = client.call({{"op", "SCAN"},
                                         {"start", Blob{start}},
                                         {"end", Blob{end}},
                                         {"limit", std::uint64_t(10'000)},
                                         {"keys_only", true}},
                                        Effect::reads);
        const Value& body = succeeded(reply).body;
        const Value::List& items = body["items"].list();
        keys += items.size();
        if (!body["more"].is_true() || items.empty()) return keys;
        start = std::string(items.back()[0].text()) + '\0';
    }
}

void refuse_unless_empty(Session& session) {
    if (session.options.on("force")) return;
    Client& client = *session.client;
    const Reply reply =
        client.call({{"op", "SCAN"}, {"prefix", ""}, {"keys_only", true}}, Effect::reads);
    const Value& body = succeeded(reply).body;
    const std::size_t keys = body["items"].list().size();
    if (keys == 0) return;
    std::string text = fmt::format("{} key{}", keys, keys == 1 ? "" : "s");
    if (body["more"].is_true()) {
        const Reply status = client.call({{"op", "STATUS"}}, Effect::reads);
        text = fmt::format("about {} keys", succeeded(status).body["keys"].number());
    }
    throw Failure(Exit::refused, fmt::format("the cluster already holds {}", text),
                  "restore into an empty cluster, or use --force to overwrite the keys that are in "
                  "the backup and keep all others");
}

// Makes the restored cluster's revisions greater than any that a client of the old one can
// remember. The old one's sessions and watches end with an error that says why. Returns why
// the cluster refuses; empty: done.
std::string begin_incarnation(Session& session, std::uint64_t above) {
    above = std::max(above, revision_by_clock(wall_now()).value);
    const auto until = std::chrono::steady_clock::now() + kVersionPatience;
    for (;;) {
        const Reply reply =
            session.client->call({{"op", "INCARNATE"}, {"above", above}}, Effect::reads);
        if (reply.ok()) {
            session.output.note(
                fmt::format("revisions continue from {}", reply.body["revision"].number()));
            return {};
        }
        const bool may_come = reply.error() == "BAD_REQUEST" || reply.error() == "UNSUPPORTED";
        if (!may_come) (void)succeeded(reply);
        if (std::chrono::steady_clock::now() >= until)
            return std::string(reply.body["message"].text());
        std::this_thread::sleep_for(kVersionPause);
    }
}

// The time to live that was left at the backup's revision: nullopt if the key never expires, 0 if
// it has expired.
std::optional<std::uint64_t> ttl_left_ms(const KvFound& found, WallTime clock) {
    if (!found.expires_at) return std::nullopt;
    const std::int64_t left_us = found.expires_at.value - clock.value;
    return left_us <= 0 ? 0 : static_cast<std::uint64_t>((left_us + 999) / 1000);
}

// Nobody can know which revisions were given out after the copies were made: they go on far above.
Exit begin_after_volumes(Session& session) {
    if (!session.options.words.empty())
        throw Failure(Exit::refused, "--volumes takes no FILE",
                      "raftbus restore --volumes is for nodes that run on restored directories");
    keys::suspend_others(session);
    if (const std::string why = begin_incarnation(session, 0); !why.empty())
        throw Failure(Exit::refused, "nothing was changed: " + why,
                      "all nodes must have been started with this release: see raftbus status");
    print_record(session.output, {{"restored", "volumes"}},
                 "sessions and watches of before end with an error that says why");
    return Exit::done;
}

Exit run_restore(Session& session) {
    if (session.options.on("volumes")) return begin_after_volumes(session);
    if (session.options.words.empty())
        throw Failure(Exit::refused, "FILE is missing", "raftbus restore --help shows how");
    const StateCopy copy = StateCopy::unpacked(session, session.options.words[0]);
    refuse_unless_empty(session);
    keys::revoke_as_in(copy.counts().keyring, session);
    if (const std::string why =
            begin_incarnation(session, std::max(copy.head().revision, copy.revision()));
        !why.empty())
        session.output.note(
            "warning: revisions and fencing tokens may be smaller than those of the old cluster: " +
            why);
    if (copy.revision() != copy.head().revision)
        session.output.note(fmt::format("the keys are those of revision {}", copy.revision()));
    const WallTime clock = copy.archive().progress().clock;
    std::uint64_t written = 0, timed = 0, gone = 0;
    std::size_t longest = 0;
    {
        Progress progress(session.output);
        BulkWriter bulk(*session.client, session.options.number("window").value_or(256));
        const Status read =
            copy.archive().each("", [&](std::string_view key, const KvFound& found) {
                const auto ttl = ttl_left_ms(found, clock);
                if (ttl == std::optional<std::uint64_t>(0)) {
                    ++gone;
                    return true;
                }
                Value::Map set{{"op", "SET"},
                               {"key", Blob{std::string(key)}},
                               {"value", Blob{std::string(found.value)}}};
                if (ttl) set.emplace_back("ttl_ms", *ttl);
                timed += ttl.has_value();
                longest = std::max(longest, key.size());
                bulk.write(std::move(set));
                progress.count("restoring", written + 1, std::max(written + 1, copy.counts().keys),
                               "keys");
                ++written;
                return true;
            });
        if (!read) throw Failure(Exit::refused, read.error().message, "use another backup");
        bulk.finish();
    }
    // Keys with a time to live may have expired since.
    const std::uint64_t there = count_keys(*session.client, longest);
    if (there + timed < written)
        throw Failure(Exit::refused,
                      fmt::format("{} keys were written, but the cluster holds {}", written, there),
                      "check whether another client writes to this cluster");
    print_record(session.output,
                 {{"written", written},
                  {"with_ttl", timed},
                  {"expired", gone},
                  {"keys", there},
                  {"at", copy.revision()}},
                 fmt::format("restored {} keys, {} of them with their remaining time to live; the "
                             "cluster holds {} keys",
                             written, timed, there));
    return Exit::done;
}

}  // namespace

Verb backup_verb() {
    return {.name = "backup",
            .group = "Maintenance",
            .synopsis = "FILE",
            .summary = "write the whole state, at one revision, to a file",
            .details =
                "The backup has every write that was acknowledged before the command began. The "
                "cluster keeps serving. FILE appears once it is complete and on disk; - means "
                "stdout. --verify checks every byte, block and record of an existing backup.\n"
                "The file includes revisions and sessions, but a restore gives keys new revisions "
                "and leaves sessions out. A key of a lease comes back with the time that the lease "
                "had left. With a history the file holds that too, and a restore goes back in it.",
            .options = {{.name = "verify",
                         .value = "",
                         .help = "check an existing FILE and write nothing"},
                        {.name = "force", .value = "", .help = "replace FILE if it exists"},
                        {.name = "at",
                         .value = "REVISION",
                         .help = "back up the keys as they were then; needs a history"},
                        kTmpOption},
            .examples = {{{"raftbus backup monday.rbb", "write a backup"},
                          {"raftbus backup - | ssh safe 'cat > monday.rbb'",
                           "store it on another machine"},
                          {"raftbus backup --verify monday.rbb", "check that it can be restored"}}},
            .words_min = 1,
            .words_max = 1,
            .in_shell = false,
            .run = run_backup};
}

Verb restore_verb() {
    return {
        .name = "restore",
        .group = "Maintenance",
        .synopsis = "[FILE]",
        .summary = "write the keys of a backup into an empty cluster",
        .details =
            "Checks the whole file first. Keys get new revisions, far above any that the cluster "
            "or the backup has used, so revisions and fencing tokens never decrease. Keys with a "
            "time to live keep what was left of it. Sessions are not restored. If a restore is "
            "interrupted, repeat it with --force.\n"
            "If all nodes run on data directories that were restored from copies of their volumes, "
            "run raftbus restore --volumes once, before clients return: revisions continue far "
            "above all that were used, and old sessions and watches end.",
        .options =
            {{.name = "volumes",
              .value = "",
              .help = "the running nodes' directories are restored copies: take no FILE"},
             {.name = "force",
              .value = "",
              .help = "restore into a cluster that holds keys, and overwrite those that are "
                      "in the backup"},
             {.name = "at",
              .value = "REVISION",
              .help = "restore the keys as they were then: earlier than the backup by its history, "
                      "later by --archive"},
             {.name = "archive",
              .value = "DIR",
              .help = "go on from the backup with the changes in a node's archive, to their end or "
                      "to --at or --until"},
             {.name = "until",
              .value = "MOMENT",
              .help =
                  "the last moment whose changes are restored, for example '2026-12-25 14:02:11'"},
             {.name = "window",
              .value = "N",
              .help = "number of writes in flight (default 256, at most 1024)"},
             kTmpOption},
        .examples =
            {{{"raftbus restore monday.rbb -e 10.0.0.1:7238", "restore into a new cluster"},
              {"raftbus restore --volumes", "after all volumes were put back"},
              {"raftbus restore monday.rbb --archive /var/archive --until '2026-12-25 14:02:11'",
               "as it was just before the mistake"}}},
        .words_min = 0,
        .words_max = 1,
        .in_shell = false,
        .run = run_restore};
}

}  // namespace raftbus::cli
