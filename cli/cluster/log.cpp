// SPDX-License-Identifier: MPL-2.0
// log: one node's log, or all nodes' logs side by side.
#include <fmt/format.h>

#include <algorithm>

#include "cli/cluster/log_table.hpp"
#include "cli/verb.hpp"
#include "toolkit/client/survey.hpp"
#include "toolkit/display.hpp"

namespace raftbus::cli {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kLimit = 1000;

// The entries to show: `limit` of them from index `from`, or the newest ones without `from`.
struct Window {
    explicit Window(const Options& options)
        : from(options.number("from")), limit(options.number("limit").value_or(kLimit)) {}

    std::optional<std::uint64_t> from;
    std::uint64_t limit;

    std::uint64_t start_below(std::uint64_t last) const {
        if (from) return *from;
        return last > limit ? last - limit + 1 : 0;
    }
};

// Fetches a window of one node's log, in as many requests as the node's limits require. All pages
// come from the same node.
Value::List fetch(Client& client, const std::string& endpoint, std::uint64_t from,
                  std::uint64_t limit) {
    Value::List entries;
    while (entries.size() < limit) {
        const Value::Map request{{"op", "LOG"}, {"from", from}, {"limit", limit - entries.size()}};
        const Answer answer = client.ask_each({endpoint}, request, client.timeout()).front();
        if (!answer.reply)
            throw Failure(Exit::unreachable, fmt::format("{}: {}", endpoint, answer.reason),
                          "check the nodes with `raftbus status`");
        const Value& reply = succeeded(*answer.reply).body;
        const Value::List& page = reply["entries"].list();
        if (page.empty()) break;
        entries.insert(entries.end(), page.begin(), page.end());
        from = entries.back()["index"].number() + 1;
        if (!reply["more"].is_true()) break;
    }
    return entries;
}

Exit run_one(Session& session) {
    Client& client = *session.client;
    const Reply status = client.call({{"op", "STATUS"}}, Effect::reads);
    const std::uint64_t node = succeeded(status).body["node"].number();
    const Window window(session.options);
    const std::uint64_t last = status.body["last"].number();
    const std::uint64_t start = window.start_below(last);
    const Value::List entries = fetch(client, status.endpoint, start, window.limit);
    print_log(session.output, node, entries);
    const std::uint64_t first = status.body["first"].number();
    const bool earlier_left_out = !window.from && !entries.empty() && start > first;
    if (earlier_left_out) {
        session.output.note(fmt::format(
            "showing the newest {} of n{}'s entries {} to {}; use --from and --limit to see others",
            entries.size(), node, first, last));
    } else if (!entries.empty() && entries.back()["index"].number() < last) {
        session.output.note(fmt::format(
            "n{}'s log continues to index {}; use --from and --limit to see more", node, last));
    }
    return Exit::done;
}

Exit run_all(Session& session) {
    Client& client = *session.client;
    const auto views = survey(client, std::min<std::chrono::microseconds>(client.timeout(), 1s));
    std::uint64_t last = 0;
    for (const NodeView& view : views) {
        if (view.status) last = std::max(last, (*view.status)["last"].number());
    }
    const Window window(session.options);
    const std::uint64_t start = window.start_below(last);
    std::vector<NodeLog> logs;
    for (const NodeView& view : views) {
        if (!view.status) {
            session.output.note(fmt::format("n{} is unreachable: {}", view.node, view.reason));
            continue;
        }
        NodeLog log{view.node, (*view.status)["commit"].number(), {}};
        for (Value& entry : fetch(client, view.client, start, window.limit)) {
            const std::uint64_t index = entry["index"].number();
            log.entries.emplace(index, std::move(entry));
        }
        logs.push_back(std::move(log));
    }
    const std::uint64_t differing = print_side_by_side(session.output, logs);
    session.output.note(differing == 0
                            ? "the logs agree wherever they overlap"
                            : fmt::format("{} entries differ (marked !): they are not committed, "
                                          "and the leader will overwrite the conflicting ones",
                                          differing));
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
            "cannot be shown.",
        .options =
            {{.name = "from",
              .value = "INDEX",
              .help = "first index to show; 0 for the oldest entry"},
             {.name = "limit", .value = "N", .help = "maximum number of entries (default 1000)"},
             {.name = "all", .help = "show all nodes' logs side by side, with differences marked"}},
        .examples = {{{"raftbus log", "show the newest entries of one node"},
                      {"raftbus log -e :7258 --from 1 --limit 20",
                       "show the first entries of a specific node"},
                      {"raftbus log --all --limit 30", "compare the nodes' logs"}}},
        .run = run_log};
}

}  // namespace raftbus::cli
