// SPDX-License-Identifier: MPL-2.0
// status, heartbeat, elect, snapshot: the cluster as seen from outside.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <set>

#include "base/program/display.hpp"
#include "cli/verb.hpp"
#include "clients/cpp/blocking/survey.hpp"
#include "messages/protocol/field.hpp"
#include "messages/raft/versions.hpp"
#include "node/http/trouble.hpp"
#include "observe/health/questions.hpp"
#include "observe/why/diagnosis_text.hpp"
#include "observe/why/final_diagnosis.hpp"

namespace raftbus::cli {
namespace {

using namespace std::chrono_literals;

std::string node_name(std::uint64_t node) {
    return fmt::format("n{}", node);
}

// "1", or "1..2, cluster 1": the versions that the node speaks, and the one that the cluster speaks
// if it is not the newest of them.
std::string versions_text(const Value& status) {
    const std::uint64_t oldest = status[Field::speaks][0].number();
    const std::uint64_t newest = status[Field::speaks][1].number();
    const std::uint64_t cluster = status[Field::cluster_version].number();
    const std::string range =
        oldest == newest ? fmt::format("{}", newest) : fmt::format("{}..{}", oldest, newest);
    return cluster == newest ? range : fmt::format("{}, cluster {}", range, cluster);
}

// True if the nodes that respond support the same versions, and the cluster uses the newest one.
bool versions_agree(const std::vector<blocking::NodeView>& views) {
    std::set<std::string> texts;
    for (const blocking::NodeView& view : views) {
        if (!view.status) continue;
        const Value& status = *view.status;
        if (status[Field::cluster_version].number() != status[Field::speaks][1].number())
            return false;
        texts.insert(versions_text(status));
    }
    return texts.size() <= 1;
}

void drop_column(Records& records, std::string_view name) {
    const auto at = std::ranges::find(records.columns, name) - records.columns.begin();
    if (at == std::ssize(records.columns)) return;
    records.columns.erase(records.columns.begin() + at);
    for (auto& row : records.rows) row.erase(row.begin() + at);
}

constexpr std::size_t kStatusColumns = 11;

std::vector<Value> status_row(const blocking::NodeView& view) {
    if (!view.status) {
        std::vector<Value> row{view.node, view.connected ? "connected" : "unreachable"};
        row.resize(kStatusColumns);
        return row;
    }
    const Value& s = *view.status;
    const bool hidden =
        s[Field::applied].number() > 0 && s[Field::digest].text() == "0000000000000000";
    return {view.node,
            s[Field::role],
            s[Field::term],
            s[Field::leader],
            s[Field::first],
            s[Field::last],
            s[Field::commit],
            s[Field::applied],
            hidden ? Value() : s[Field::keys],
            hidden ? Value() : s[Field::digest],
            versions_text(s)};
}

// Returns the text of each node's column "trouble".
std::vector<std::string> trouble_cells(const std::vector<blocking::NodeView>& views,
                                       const observe::Diagnosis& diagnosis) {
    std::vector<std::string> cells;
    for (const blocking::NodeView& view : views) {
        std::vector<std::string> troubles;
        for (const observe::Finding& finding : diagnosis.findings)
            if (finding.node == view.node)
                troubles.push_back(finding.label.empty()
                                       ? finding.text.substr(0, finding.text.rfind('.'))
                                       : finding.label);
        cells.push_back(fmt::to_string(fmt::join(troubles, "; ")));
    }
    return cells;
}

// True if any member leads or hears a leader.
bool leader_known(const std::vector<blocking::NodeView>& views) {
    return std::ranges::any_of(views, [](const blocking::NodeView& view) {
        return view.status && (*view.status)[Field::leader].number() != 0 &&
               !node::NodeHealth(*view.status).removed;
    });
}

// A node whose program has a newer version than the one in force shows that an upgrade is under
// way.
void note_machine(const Output& output, const std::vector<blocking::NodeView>& views) {
    std::string name, remarks;
    std::uint64_t in_force = 0;
    for (const blocking::NodeView& view : views) {
        if (!view.status) continue;
        name = (*view.status)[Field::machine].text();
        in_force = std::max(in_force, (*view.status)[Field::machine_version].number());
    }
    for (const blocking::NodeView& view : views)
        if (const std::uint64_t own =
                view.status ? (*view.status)[Field::machine_supports].number() : 0;
            own > in_force)
            remarks += fmt::format("; {} has version {}", node_name(view.node), own);
    for (const blocking::NodeView& view : views)
        if (view.status && (*view.status)[Field::machine_saving].is_true())
            remarks += fmt::format("; {} is saving it", node_name(view.node));
    if (in_force > 0)
        output.note(
            fmt::format("machine {}: version {} is in force{}", escaped(name), in_force, remarks));
}

std::string_view cause_of_cut(std::string_view cut) {
    if (cut == "disk") return "its disk is short of free space";
    if (cut == "damage") return "a part of it was damaged";
    if (cut == "segments") return "the history has reached its maximum number of files";
    return "the history has reached its size limit";
}

void note_cut_histories(const Output& output, const std::vector<blocking::NodeView>& views) {
    for (const blocking::NodeView& view : views) {
        if (!view.status) continue;
        const std::string_view cut = (*view.status)[Field::history_cut].text();
        if (cut.empty()) continue;
        output.note(fmt::format("{} has cut its history before revision {}, because {}",
                                node_name(view.node), (*view.status)[Field::history_first].number(),
                                cause_of_cut(cut)));
    }
}

// For a terminal that is too narrow for the whole table. Each node keeps its one line, and numbers
// and troubles keep all their characters. Boxes go first, then half of the digest, then columns.
void print_narrow_status(const Output& output, Records records,
                         const std::vector<std::string>& troubles) {
    constexpr std::size_t kDigestDigits = 8;
    const auto column = [&](std::string_view name) {
        return std::ranges::find(records.columns, name) - records.columns.begin();
    };
    if (width_as_text(records) > output.columns)
        for (auto& row : records.rows)
            if (Value& digest = row.begin()[column("digest")]; !digest.empty())
                digest = std::string(digest.text().substr(0, kDigestDigits));
    for (const std::string_view name : {"first", "commit", "last", "keys", "speaks"}) {
        if (width_as_text(records) <= output.columns) break;
        drop_column(records, name);
    }
    output.out << aligned(records, output.columns);
    // Nodes with the same trouble share a line.
    for (std::size_t i = 0; i < troubles.size(); ++i) {
        std::vector<std::string> nodes;
        for (std::size_t k = 0; k < troubles.size(); ++k)
            if (troubles[k] == troubles[i]) nodes.push_back(node_name(records.rows[k][0].number()));
        if (troubles[i].empty() || nodes.front() != node_name(records.rows[i][0].number()))
            continue;
        const std::string text = fmt::format("{}: {}", fmt::join(nodes, ", "), troubles[i]);
        for (const std::string& line : wrapped_lines(text, output.columns, 2))
            output.out << line << '\n';
    }
}

// Each node's record gets the findings about that node and about the whole cluster.
Value::List status_records(const std::vector<blocking::NodeView>& views,
                           const observe::Diagnosis& diagnosis) {
    const Value diagnosed = diagnosis.record();
    Value::List items;
    for (const blocking::NodeView& view : views) {
        Value::Map item = view.status ? std::get<Value::Map>(view.status->data)
                                      : Value::Map{{"ok", false},
                                                   {"node", view.node},
                                                   {"client", view.client},
                                                   {"reason", view.reason}};
        Value::List findings;
        for (const Value& finding : diagnosed["findings"].list())
            if (const std::uint64_t node = finding["node"].number(); node == 0 || node == view.node)
                findings.push_back(finding);
        item.emplace_back("findings", std::move(findings));
        items.emplace_back(std::move(item));
    }
    return items;
}

// The table has the findings about single nodes, so a terminal gets only the gravest one again.
void note_diagnosis(const Output& output, const observe::Diagnosis& diagnosis) {
    std::vector<std::string> notes;
    for (const observe::Finding& finding : diagnosis.findings) {
        if (!finding.impairs()) continue;
        const bool is_gravest = notes.empty();
        if (is_gravest || output.columns == 0 || finding.node == 0)
            notes.push_back(is_gravest ? diagnosis.sentence : finding.text);
        if (is_gravest || output.columns == 0) notes.push_back("  " + finding.advice);
    }
    if (std::string recent = observe::recent_summary(diagnosis.record()); !recent.empty())
        notes.push_back(std::move(recent));
    for (const std::string& note : notes)
        for (const std::string& line :
             wrapped_lines(note, output.columns > 0 ? output.columns : SIZE_MAX, 2))
            output.note(line);
}

void print_status(const Output& output, const std::vector<blocking::NodeView>& views,
                  const observe::Diagnosis& diagnosis) {
    if (output.list_format() == Format::json)
        return print_json(output, status_records(views, diagnosis));
    Records records{{"node", "role", "term", "leader", "first", "last", "commit", "applied", "keys",
                     "digest", "speaks"},
                    {}};
    for (const blocking::NodeView& view : views) records.rows.push_back(status_row(view));
    if (versions_agree(views)) drop_column(records, "speaks");
    const std::vector<std::string> troubles = trouble_cells(views, diagnosis);
    Records whole = records;
    if (!std::ranges::all_of(troubles, std::ranges::empty)) {
        whole.columns.emplace_back("trouble");
        for (std::size_t i = 0; i < troubles.size(); ++i)
            whole.rows[i].push_back(troubles[i].empty() ? Value() : Value(troubles[i]));
    }
    if (output.columns > 0 && width_as_list(output, whole) > output.columns)
        print_narrow_status(output, std::move(records), troubles);
    else
        print_list(output, whole);
    note_diagnosis(output, diagnosis);
    note_machine(output, views);
    note_cut_histories(output, views);
}

// While some members know a newer version than the cluster speaks: how long they can go back to
// their old release. Otherwise empty.
std::string way_back_text(const std::vector<blocking::NodeView>& views) {
    std::uint64_t spoken = 0;
    std::map<std::uint64_t, std::uint64_t> newest;  // by node: its own word, or else another's
    for (const blocking::NodeView& view : views) {
        if (!view.status) continue;
        spoken = std::max(spoken, (*view.status)[Field::cluster_version].number());
        newest[view.node] = (*view.status)[Field::speaks][1].number();
        for (const Value& member : (*view.status)[Field::members].list())
            if (!member[Field::speaks].list().empty())
                newest.emplace(member[Field::node].number(), member[Field::speaks][1].number());
    }
    if (spoken < kVersions.oldest) return {};  // A quorum of new nodes raises such a version.
    std::vector<std::string> old;
    for (const auto& [node, version] : newest)
        if (version == spoken) old.push_back(node_name(node));
    if (old.empty() || old.size() == newest.size()) return {};
    return fmt::format(
        "the cluster version is {}: each node can be downgraded to a release that supports this "
        "version\n"
        "for a downgrade, the last safe point is before {}{} is upgraded",
        spoken, old.size() > 1 ? "the last of " : "", fmt::join(old, ", "));
}

// A short timeout leaves no time to watch the cluster, so only the survey is examined.
observe::Diagnosis diagnosis_after(blocking::Client& client,
                                   const std::vector<blocking::NodeView>& views) {
    if (client.timeout() >= observe::kLasting) {
        observe::Looker looker(client);
        looker.look_at(views, 500ms);
        return observe::final_diagnosis(client, looker.recall());
    }
    observe::Look look;
    for (const blocking::NodeView& view : views) look.nodes.push_back({view});
    observe::Looks looks;
    looks.add(std::move(look));
    return observe::diagnose(looks);
}

Exit run_status(Session& session) {
    std::string mixture;
    const auto views = blocking::survey(
        *session.client, std::min<std::chrono::microseconds>(session.client->timeout(), 1s),
        &mixture);
    print_status(session.output, views, diagnosis_after(*session.client, views));
    if (const std::string way_back = way_back_text(views); !way_back.empty())
        session.output.note(way_back);
    if (!mixture.empty())
        throw Failure(Exit::refused, mixture,
                      "list only the nodes of one cluster, or correct their host names");
    if (leader_known(views)) return Exit::done;
    const auto waits = [](const blocking::NodeView& view) {
        return view.status && node::NodeHealth(*view.status).lease_wait.count() > 0;
    };
    session.output.note(std::ranges::any_of(views, waits)
                            ? "no leader: writes and linearizable reads fail at least until the "
                              "leader lease has ended"
                            : "no leader: writes and linearizable reads fail until a quorum of "
                              "voters can reach each "
                              "other;\n"
                              "the server log of each node shows what prevents an election");
    return Exit::not_executed;
}

Exit run_heartbeat(Session& session) {
    const Value body = session.client->ask(client::Heartbeat{});
    const std::chrono::microseconds round_trip(body[Field::round_trip_us].number());
    print_record(session.output,
                 {{"leader", body[Field::leader]},
                  {"term", body[Field::term]},
                  {"round_trip_us", body[Field::round_trip_us]}},
                 fmt::format("leader {} term {}, confirmed by a majority in {} ms",
                             node_name(body[Field::leader].number()), body[Field::term].number(),
                             milliseconds_text(round_trip)));
    return Exit::done;
}

Exit run_elect(Session& session) {
    const bool new_term = session.options.on("new-term");
    client::Elect request{.new_term = new_term};
    if (!session.options.words.empty()) {
        const std::uint64_t node = observe::node_from(session.options.words[0]);
        if (node == 0 || !std::in_range<NodeId::rep>(node))
            refuse("elect", session.options.words[0], "is not a node ID",
                   "use an ID such as 2 or n2");
        request.node = NodeId(node);
    }
    const Value body = session.client->ask(request, blocking::Effect::writes);
    print_record(session.output, {{"leader", body[Field::leader]}, {"term", body[Field::term]}},
                 fmt::format("leader {} term {}", node_name(body[Field::leader].number()),
                             body[Field::term].number()));
    return Exit::done;
}

Exit run_snapshot(Session& session) {
    const Value body = session.client->ask(client::Snapshot{}, blocking::Effect::writes);
    print_record(session.output, {{"index", body[Field::index]}},
                 fmt::format("flushed the state up to index {}, and compacted the log before it",
                             body[Field::index].number()));
    return Exit::done;
}

}  // namespace

Verb status_verb() {
    return {
        .name = "status",
        .group = "Cluster",
        .summary = "show each node's role, term, log and state",
        .details =
            "Nodes with the same digest at the same applied index have the same state. Nodes that "
            "do not respond are listed as unreachable. If a node has a problem, an additional "
            "column, trouble, describes it: for example, the node is unreachable or removed, its "
            "disk is stalled or full, its state has diverged, or it cannot reach other members. A "
            "narrow terminal shows fewer columns and lists the problems below the table. The "
            "diagnosis is that of trace why, top and the web UI.\n"
            "During an upgrade, the column speaks shows the cluster versions of each node, and a "
            "note "
            "shows whether nodes can still be downgraded.\n"
            "Exit codes: 3 no node responds, 4 no responding node knows a leader.",
        .examples = {{{"raftbus status", "show all nodes"},
                      {"raftbus status -o json | jq '.[] | select(.role==\"leader\").node'",
                       "print the leader's ID"},
                      {"watch -n1 raftbus status", "refresh the status every second"}}},
        .run = run_status};
}

Verb heartbeat_verb() {
    return {
        .name = "heartbeat",
        .group = "Cluster",
        .summary = "check that the leader can reach a quorum",
        .examples = {{{"raftbus heartbeat", "show the leader and the round-trip time to a quorum"},
                      {"raftbus heartbeat -o json", "print the round-trip time in microseconds"},
                      {"raftbus heartbeat -t 500ms",
                       "exit with 0 only if a quorum responds within 500 ms"}}},
        .run = run_heartbeat};
}

Verb elect_verb() {
    return {
        .name = "elect",
        .group = "Cluster",
        .synopsis = "[NODE]",
        .summary = "make a node start an election now",
        .details =
            "Without NODE, the node that receives the request starts the election. Prints the "
            "resulting leader and term. A node that is the leader already does nothing, unless "
            "--new-term is given.",
        .options = {{.name = "new-term",
                     .help = "hold an election even if the node is the leader already"}},
        .examples = {{{"raftbus elect 2", "make n2 the leader"},
                      {"raftbus elect -e :7258", "start an election on the node at this address"},
                      {"raftbus elect n1 -o json", "print the leader and term as JSON"}}},
        .words_max = 1,
        .words = Words::nodes,
        .run = run_elect};
}

Verb snapshot_verb() {
    return {
        .name = "snapshot",
        .group = "Cluster",
        .summary = "flush a node's state to disk and compact its Raft log",
        .details =
            "Affects only the node that receives the request. Nodes also take snapshots "
            "automatically. Use this command to free disk space, or before you copy a node's "
            "files. A follower that needs a compacted entry receives the whole state instead. To "
            "create a backup file, use raftbus backup.",
        .examples = {{{"raftbus snapshot -e :7248", "take a snapshot on the node at this address"},
                      {"raftbus snapshot -o json", "print the snapshot's index as JSON"},
                      {"raftbus snapshot -t 1min", "allow more time for a large state"}}},
        .run = run_snapshot};
}

}  // namespace raftbus::cli
