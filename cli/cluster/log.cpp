// SPDX-License-Identifier: MPL-2.0
// log: one node's log, or all nodes' logs side by side.
#include <fmt/format.h>

#include <algorithm>

#include "base/program/display.hpp"
#include "cli/cluster/log_reader.hpp"
#include "cli/cluster/log_table.hpp"
#include "cli/verb.hpp"
#include "clients/cpp/blocking/survey.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::cli {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kLimit = 1000;

// The part of a log to show: `limit` rows from index `from`, or the newest ones without `from`.
// Only a folded table has fewer rows than entries.
struct Window {
    // `other_lines` is the number of lines that the command prints besides the rows.
    Window(const Session& session, std::size_t other_lines)
        : folded(folds_log(session.output)),
          from(session.options.number("from")),
          limit(session.options.number("limit").value_or(
              default_limit(session.output, other_lines))) {}

    bool folded;
    std::optional<std::uint64_t> from;
    std::uint64_t limit;

    // On a terminal, the table and the next prompt fit the screen.
    static std::uint64_t default_limit(const Output& output, std::size_t other_lines) {
        if (!folds_log(output) || output.rows == 0) return kLimit;
        return output.rows - std::min(output.rows - 1, other_lines + 1);
    }

    // `status` is the STATUS of the reader's node.
    LogPart read(const NodeLogReader& reader, const Value& status) const {
        const std::uint64_t last = status[Field::last].number();
        const std::uint64_t first = std::max<std::uint64_t>(status[Field::first].number(), 1);
        if (folded)
            return from ? reader.rows_from(*from, limit) : reader.newest_rows(first, last, limit);
        return {from ? reader.entries(*from, limit) : reader.newest_entries(first, last, limit)};
    }
};

// A box has a header and three rules.
constexpr std::size_t kBoxLines = 4;

// Returns a note of at most 80 columns for logs of usual length, or an empty text.
std::string note_on_folded_rows(const Window& window, const LogPart& part, const Value& status) {
    if (part.entries.empty()) return {};
    const std::uint64_t oldest = part.entries.front()[Field::index].number();
    const std::uint64_t newest = part.entries.back()[Field::index].number();
    if (part.gave_up)
        return fmt::format("stopped searching after {} entries; use --from to see {} ones",
                           grouped(part.entries.size()), window.from ? "newer" : "older");
    if (window.from && newest < status[Field::last].number())
        return fmt::format("the log continues to index {}; see more with --from or --limit",
                           status[Field::last].number());
    if (!window.from && oldest > status[Field::first].number())
        return fmt::format("the log begins at index {}; see more with --from or --limit",
                           status[Field::first].number());
    return {};
}

std::string note_on_entries(const Window& window, const Value::List& entries, const Value& status) {
    if (entries.empty()) return {};
    const std::uint64_t node = status[Field::node].number();
    const std::uint64_t first = status[Field::first].number();
    const std::uint64_t last = status[Field::last].number();
    if (!window.from && entries.front()[Field::index].number() > first)
        return fmt::format(
            "showing the newest {} of n{}'s entries {} to {}; use --from and --limit to see others",
            entries.size(), node, first, last);
    if (entries.back()[Field::index].number() < last)
        return fmt::format("n{}'s log continues to index {}; use --from and --limit to see more",
                           node, last);
    return {};
}

Exit run_one(Session& session) {
    const Output& output = session.output;
    const blocking::Reply status = session.client->call(client::Status{}, blocking::Effect::reads);
    const std::uint64_t node = blocking::succeeded(status).body[Field::node].number();
    const Window window(session, (output.format == Format::table ? kBoxLines : 1) + 1);
    const NodeLogReader reader(*session.client, status.endpoint);
    const LogPart part = window.read(reader, status.body);
    print_log(output, node, part.entries,
              window.folded ? reader.refusals(part.entries) : LogRefusals());
    const std::string note = window.folded ? note_on_folded_rows(window, part, status.body)
                                           : note_on_entries(window, part.entries, status.body);
    if (!note.empty()) output.note(note);
    return Exit::done;
}

Exit run_all(Session& session) {
    blocking::Client& client = *session.client;
    const auto views =
        blocking::survey(client, std::min<std::chrono::microseconds>(client.timeout(), 1s));
    const blocking::NodeView& longest =
        *std::ranges::max_element(views, {}, [](const blocking::NodeView& view) {
            return view.status ? std::optional((*view.status)[Field::last].number()) : std::nullopt;
        });
    const auto unreachable =
        std::ranges::count_if(views, [](const blocking::NodeView& view) { return !view.status; });
    const Window window(session, kBoxLines + 2 + static_cast<std::size_t>(unreachable));
    std::uint64_t start = window.from.value_or(0);
    std::uint64_t count = window.limit;
    // The longest log determines which entries make the rows.
    LogPart model;
    if (window.folded || !window.from) {
        const NodeLogReader reader(client, longest.client,
                                   NodeLogReader::kSearchedMax / views.size());
        model = window.read(reader, *longest.status);
        if (window.folded) count = model.entries.size();
        if (!model.entries.empty()) start = model.entries.front()[Field::index].number();
    }
    std::vector<NodeLog> logs;
    for (const blocking::NodeView& view : views) {
        if (!view.status) {
            session.output.note(fmt::format("n{} is unreachable: {}", view.node, view.reason));
            continue;
        }
        const NodeLogReader reader(client, view.client);
        Value::List entries = reader.entries(start, count);
        NodeLog log{view.node, (*view.status)[Field::commit].number(), {}};
        if (window.folded) log.refusals = reader.refusals(entries);
        for (Value& entry : entries) {
            const std::uint64_t index = entry[Field::index].number();
            log.entries.emplace(index, std::move(entry));
        }
        logs.push_back(std::move(log));
    }
    const std::uint64_t differing = print_side_by_side(session.output, logs);
    if (model.gave_up) session.output.note(note_on_folded_rows(window, model, *longest.status));
    session.output.note(
        differing == 0
            ? "the logs agree wherever they overlap"
            : fmt::format("the logs differ at {} {} (marked !): such entries are not committed, "
                          "and the leader will overwrite the conflicting ones",
                          differing, differing == 1 ? "index" : "indexes"));
    return Exit::done;
}

Exit run_log(Session& session) {
    return session.options.on("all") ? run_all(session) : run_one(session);
}

}  // namespace

Verb log_verb() {
    return {
        .name = "log",
        .group = "Cluster",
        .summary = "show a node's Raft log, or compare the logs of all nodes",
        .details =
            "Shows the newest 1000 entries unless --from or --limit is given. Entries before a "
            "node's `first` index (see raftbus status) have been compacted into the state and "
            "cannot be shown.\n"
            "On a terminal, a run of ticks and lease renewals takes one row, --limit counts rows, "
            "and the default is one screen. A write that had no effect, for example because its "
            "condition failed, is marked (refused).",
        .options = {{.name = "from",
                     .value = "INDEX",
                     .help = "first index to show; 0 for the oldest entry"},
                    {.name = "limit",
                     .value = "N",
                     .help = "maximum number of entries (default 1000; on a terminal, one screen)"},
                    {.name = "all",
                     .help = "show all nodes' logs side by side, with differences marked"}},
        .examples = {{{"raftbus log", "show the newest entries of one node"},
                      {"raftbus log -e :7258 --from 1 --limit 20",
                       "show the first entries of a specific node"},
                      {"raftbus log --all --limit 30", "compare the nodes' logs"}}},
        .run = run_log};
}

}  // namespace raftbus::cli
