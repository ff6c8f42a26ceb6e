// SPDX-License-Identifier: MPL-2.0
// history, diff, undo: the verbs on what keys held before.
#include <fmt/format.h>

#include <algorithm>
#include <span>

#include "cli/commands/data/requests.hpp"
#include "client/display.hpp"
#include "messages/client/protocol.hpp"

namespace raftbus::cli {
namespace {

const OptionSpec kOnlyPrefix{
    .name = "prefix", .value = "PREFIX", .help = "only keys with this prefix"};

Exit run_history(Session& session) {
    const std::string& key = session.options.words[0];
    Value::Map request{{"op", "HISTORY"},
                       {"key", Blob{key}},
                       {"limit", session.options.number("limit").value_or(100)}};
    add_view(request, session.options);
    const Value reply = succeeded(session.client->call(std::move(request), Effect::reads)).body;
    Records records{{"revision", "event", "value"}, {}};
    for (const Value& event : reply["events"].list())
        records.rows.push_back({event["revision"], event["event"], event["value"]});
    if (!records.rows.empty() || session.output.format == Format::json)
        print_list(session.output, records);
    if (reply["more"].is_true())
        session.output.note("there are older changes: raise --limit, or go on with --at");
    else if (reply["first"].number() > 1)
        session.output.note(
            fmt::format("changes up to revision {} are not kept (raftbus config set history 1h)",
                        reply["first"].number()));
    if (!records.rows.empty()) return Exit::done;
    session.output.note(fmt::format("no change of key {} is known", in_quotes(key)));
    return Exit::answered_no;
}

// A key that was written or deleted between two revisions. Items are those of a scan, or empty.
struct KeyDifference {
    std::string key;
    Value before, after;
    const char* kind() const {
        return before.empty() ? "added" : after.empty() ? "deleted" : "changed";
    }
};

// `to`: nullopt for the newest revision.
std::vector<KeyDifference> differences(Session& session, std::uint64_t from,
                                       std::optional<std::uint64_t> to) {
    const KeyRange range = KeyRange::from(session.options.text("prefix"), session.options);
    ScanItems old(*session.client, range, {{"at", from}});
    ScanItems recent(*session.client, range, to ? Value::Map{{"at", *to}} : Value::Map());
    std::vector<KeyDifference> all;
    while (old.item() || recent.item()) {
        const Value *before = old.item(), *after = recent.item();
        if (before && after && (*before)[0].text() < (*after)[0].text()) after = nullptr;
        if (before && after && (*after)[0].text() < (*before)[0].text()) before = nullptr;
        if (!before || !after || (*before)[2] != (*after)[2])
            all.push_back({std::string((before ? *before : *after)[0].text()),
                           before ? *before : Value(), after ? *after : Value()});
        if (before) old.next();
        if (after) recent.next();
    }
    return all;
}

void print_differences(const Output& output, const std::vector<KeyDifference>& all) {
    Records records{{"change", "key", "before", "after"}, {}};
    for (const KeyDifference& one : all)
        records.rows.push_back({one.kind(), Blob{one.key}, one.before[1], one.after[1]});
    if (!all.empty() || output.format == Format::json) print_list(output, records);
}

Exit run_diff(Session& session) {
    const auto& words = session.options.words;
    const auto to =
        words.size() > 1 ? std::optional(positive_from("revision", words[1])) : std::nullopt;
    print_differences(session.output,
                      differences(session, positive_from("revision", words[0]), to));
    return Exit::done;
}

// Puts the first of them back, as many as one transaction holds, and takes these off. Returns its
// reply.
Value put_back(Session& session, std::span<const KeyDifference>& left) {
    Value::List conditions, steps;
    for (std::size_t bytes = 0; !left.empty() && steps.size() < client::kTxnPartsMax / 2;
         left = left.subspan(1)) {
        const KeyDifference& one = left.front();
        bytes += 2 * one.key.size() + one.before[1].text().size();
        if (bytes > kMessageBytesMax / 2 && !steps.empty()) break;
        conditions.push_back(
            Value::Map{{"key", Blob{one.key}}, {"revision", one.after[2].number()}});
        Value::Map step{{"op", one.before.empty() ? "DELETE" : "SET"}, {"key", Blob{one.key}}};
        if (!one.before.empty()) step.emplace_back("value", one.before[1]);
        steps.push_back(std::move(step));
    }
    return write(session,
                 {{"op", "TXN"}, {"if", std::move(conditions)}, {"then", std::move(steps)}});
}

void refuse_if_written_since(Session& session, std::uint64_t revision,
                             const std::vector<KeyDifference>& changed) {
    for (const KeyDifference& since : differences(session, revision, std::nullopt))
        if (std::ranges::binary_search(changed, since.key, {}, &KeyDifference::key))
            throw Failure(
                Exit::answered_no,
                fmt::format("key {} was written again after revision {}: nothing was undone",
                            in_quotes(since.key), revision),
                "raftbus history shows how; --prefix leaves it out");
}

Exit run_undo(Session& session) {
    const std::uint64_t revision = positive_from("revision", session.options.words[0]);
    const auto changed =
        revision > 1 ? differences(session, revision - 1, revision) : std::vector<KeyDifference>();
    if (changed.empty())
        throw Failure(Exit::answered_no,
                      fmt::format("revision {} has changed no such key", revision),
                      "raftbus history KEY names the revisions of a key");
    refuse_if_written_since(session, revision, changed);
    if (session.options.on("dry-run")) {
        print_differences(session.output, changed);
        return Exit::done;
    }
    Value reply;
    for (std::span<const KeyDifference> left = changed; !left.empty();) {
        const std::size_t done = changed.size() - left.size();
        reply = put_back(session, left);
        if (!reply["succeeded"].is_true())
            throw Failure(Exit::answered_no,
                          fmt::format("a key was written just now: {} of {} keys were put back",
                                      done, changed.size()),
                          fmt::format("raftbus diff {} shows what differs", revision - 1));
    }
    print_record(
        session.output,
        {{"ok", true}, {"revision", reply["revision"]}, {"undone", std::uint64_t{changed.size()}}},
        fmt::format("OK revision {} undone {}", reply["revision"].number(), changed.size()));
    return Exit::done;
}

}  // namespace

Verb history_verb() {
    return {
        .name = "history",
        .group = "Data",
        .synopsis = "KEY",
        .summary = "list the changes of a key, the newest first",
        .details =
            "As far back as the nodes keep a history: see raftbus config set history, or their "
            "option --history. Without one, only the present value is known.\nExit 1: nothing is "
            "known of the key.",
        .options = {{.name = "limit",
                     .value = "N",
                     .help = "maximum number of changes (default 100)"},
                    {.name = "at", .value = "REVISION", .help = "leave out later changes"},
                    kConsistency},
        .examples = {{{"raftbus history colour", "what the key has held"},
                      {"raftbus history colour --limit 2", "its last change, and the one before"},
                      {"raftbus history colour -o json | jq '.[].revision'",
                       "the revisions, in a script"}}},
        .words_min = 1,
        .words_max = 1,
        .words = Words::keys,
        .run = run_history};
}

Verb diff_verb() {
    return {.name = "diff",
            .group = "Data",
            .synopsis = "REVISION [REVISION]",
            .summary = "list the keys that differ between two revisions",
            .details =
                "The second revision is the newest unless it is given. Needs a history. Reads all "
                "keys twice: --prefix makes that faster.",
            .options = {kOnlyPrefix},
            .examples = {{{"raftbus diff 1043", "what has changed since"},
                          {"raftbus diff 1043 1050 --prefix config/",
                           "what has changed there in between"},
                          {"raftbus diff 1043 -o json | jq '.[].key'", "the keys, in a script"}}},
            .words_min = 1,
            .words_max = 2,
            .run = run_diff};
}

Verb undo_verb() {
    return {.name = "undo",
            .group = "Data",
            .synopsis = "REVISION",
            .summary = "put back what one revision has changed",
            .details =
                "Writes the values of before as a new transaction; beyond 512 keys or 8 MiB, as "
                "several. They have no time to live and no lease. Needs a history.\nExit 1: one of "
                "the keys was written since, or the revision has changed nothing.",
            .options = {kOnlyPrefix,
                        {.name = "dry-run",
                         .value = "",
                         .help = "show what the revision has changed, and write nothing"}},
            .examples = {{{"raftbus undo 1044", "take back that write"},
                          {"raftbus undo 1044 --dry-run", "show what it did"},
                          {"raftbus undo 1044 --prefix user/",
                           "bring back a part of a deleted range"}}},
            .words_min = 1,
            .words_max = 1,
            .run = run_undo};
}

}  // namespace raftbus::cli
