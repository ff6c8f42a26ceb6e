// SPDX-License-Identifier: MPL-2.0
// top: how the cluster is, and what its nodes and actors do, again and again.
#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <thread>

#include "base/os/clock.hpp"
#include "base/program/interrupt.hpp"
#include "base/program/terminal/live_screen.hpp"
#include "cli/observe/recordings.hpp"
#include "cli/observe/top_report.hpp"
#include "cli/runner.hpp"
#include "cli/verb.hpp"
#include "messages/protocol/field.hpp"
#include "messages/text.hpp"
#include "observe/health/busiest.hpp"
#include "observe/health/lag.hpp"
#include "observe/why/final_diagnosis.hpp"

namespace raftbus::cli {
namespace {

using namespace std::chrono_literals;

struct TopTables {
    const observe::PeerLags& lags;
    TopReport report{
        .nodes = {{"node", "role", "term", "lag", "requests", "p99_us", "in_flight", "sync_us",
                   "cpu", "disk_ms"}},
        .actors = {{"node", "actor", "messages", "busy", "p50_us", "p99_us", "queued", "wait_us"}},
        .peers = {{"leader", "peer", "lag", "credit_bytes"}},
        .slowest = {{"node", "request", "took_ms", "ago_s", "what", "keys"}},
        .machine = {{"node", "machine", "version", "supports", "commands", "saving", "save_ms",
                     "replay_ms"}}};

    Value lag_of(const observe::NodeLook& peer, const observe::Look& now) const {
        const auto lag = lags.of(peer.node, now);
        return lag ? Value(*lag) : Value();
    }

    void add(const observe::NodeLook& node, const observe::Look& before, const observe::Look& now) {
        const observe::Counters growth =
            node.since(&before == &now ? nullptr : before.find(node.node));
        const auto whole = [&](std::int64_t figure) {
            return growth.empty() ? Value() : Value(figure);
        };
        const auto per_second = [&](double amount) {
            return growth.empty() ? Value()
                                  : Value(std::lround(amount / observe::seconds_in(growth.time)));
        };
        const auto percent_of_time = [&](Duration time) {
            return per_second(100 * observe::seconds_in(time));
        };
        const auto quantile_us = [&](const TimeBuckets& times, double share) {
            return whole(observe::quantile_of(times, share).count());
        };
        const std::uint64_t commit = now.leader() ? (*now.leader())[Field::commit].number() : 0;
        const TimeBuckets requests = observe::requests_without_polls(growth);
        report.nodes.rows.push_back(
            {node.node, node.role(), node[Field::term],
             !node.status ? lag_of(node, now)
             : commit     ? Value(commit - std::min(commit, node[Field::applied].number()))
                          : Value(),
             per_second(static_cast<double>(observe::count_of(requests))),
             quantile_us(requests, 0.99),
             growth.empty() ? Value() : node.vitals.value["status"][Field::in_flight],
             quantile_us(growth.syncs, 0.99), percent_of_time(growth.cpu_time),
             whole(node.disk_wait() / 1ms)});
        for (std::size_t i = 0; i < kActorCount && !growth.empty(); ++i) {
            const auto name = static_cast<ActorName>(i);
            const auto& actor = growth.of(name);
            report.actors.rows.push_back(
                {node.node, to_string(name),
                 per_second(static_cast<double>(observe::messages_without_polls(growth, name))),
                 percent_of_time(Duration(actor.turns.sum_us)), quantile_us(actor.turns, 0.5),
                 quantile_us(actor.turns, 0.99), whole(node.figures.of(name).queued),
                 quantile_us(actor.waits, 0.99)});
        }
    }

    void add_machine(const observe::NodeLook& node) {
        if (node[Field::machine].text().empty()) return;
        report.machine.rows.push_back(
            {node.node, node[Field::machine], node[Field::machine_version],
             node[Field::machine_supports], node[Field::machine_commands],
             node[Field::machine_saving].is_true() ? "yes" : "no",
             node.figures.machine_last_save / 1ms, node.figures.machine_replay / 1ms});
    }

    void add_peers(const observe::NodeLook& node, const observe::Look& now) {
        for (const observe::NodeLook& peer : now.nodes) {
            if (&node != now.leader() || &peer == &node || node.figures.empty()) continue;
            report.peers.rows.push_back({node.node, peer.node, lag_of(peer, now),
                                         node.figures.of_peer(peer.node).credit_bytes});
        }
    }

    // Of the last minute, as far as the journals have them.
    void add_slowest(const observe::Journals& journals,
                     const std::vector<blocking::NodeView>& views) {
        constexpr std::size_t kShown = 3;
        auto& rows = report.slowest.rows;
        for (const observe::Clue& clue : journals.clues)
            if (const Duration ago = journals.read_at - clue.at;
                clue.kind == Incident::slow_request && clue.code != "STATUS" && ago < 1min &&
                std::ranges::contains(views, clue.node.value, &blocking::NodeView::node))
                rows.push_back({std::uint64_t{clue.node.value}, to_text(clue.request),
                                std::int64_t{clue.took / 1ms}, std::int64_t{ago / 1s}, clue.code,
                                clue.keys});
        std::ranges::stable_sort(rows, std::greater(),
                                 [](const auto& row) { return row[2].number(); });
        rows.resize(std::min(rows.size(), kShown));
    }
};

// `only`: empty for all nodes.
bool is_among(const blocking::NodeView& node, const std::vector<blocking::NodeView>& only) {
    return only.empty() || std::ranges::contains(only, node.node, &blocking::NodeView::node);
}

// The rates are unknown while there is only one look.
TopReport report_of_looks(const Session& session, const observe::Looks& looks,
                          const observe::PeerLags& lags,
                          const std::vector<blocking::NodeView>& only) {
    const observe::Look& before = looks.size() > 1 ? looks[looks.size() - 2] : looks.back();
    TopTables tables{lags};
    TopReport& report = tables.report;
    std::vector<blocking::NodeView> shown;
    std::vector<const observe::NodeLook*> loaded;
    for (const observe::NodeLook& node : looks.back().nodes) {
        if (!is_among(node, only)) continue;
        tables.add(node, before, looks.back());
        tables.add_machine(node);
        tables.add_peers(node, looks.back());
        loaded.push_back(&node);
        if (!node.figures.empty()) shown.push_back(static_cast<const blocking::NodeView&>(node));
    }
    report.busiest = observe::busiest_of(loaded);
    report.connections = observe::connections_of(
        loaded, observe::read_stored_locks(*session.client, looks.back(), 1s));
    tables.add_slowest(looks.journals, shown);
    auto& [columns, rows] = report.actors;
    if (const Setting* actor = session.options.find("actor"))
        std::erase_if(rows, [&](const auto& row) { return row[1].text() != actor->value; });
    if (const Setting* sort = session.options.find("sort"))
        std::ranges::stable_sort(rows, std::greater(),
                                 [by = std::ranges::find(columns, sort->value) - columns.begin()](
                                     const auto& row) { return row.begin()[by].number(); });
    report.diagnosis = observe::diagnose(looks).record();
    report.actors_first = session.options.given("actor") || session.options.given("sort");
    return std::move(report);
}

// Returns what a data actor reports of itself, with the names of docs/reference/metrics.md.
Value::Map reported_state(const observe::NodeLook& node, std::string_view actor) {
    const observe::Figures& figures = node.figures;
    const auto of_status = [&](Field field) { return node.vitals.value["status"][field].number(); };
    if (actor == "storage")
        return {{"raft_first_index", of_status(Field::first)},
                {"raft_durable_index", figures.durable.value},
                {"log_bytes", of_status(Field::log_bytes)},
                {"disk_free_bytes", figures.disk_free_bytes}};
    if (actor == "gateway")
        return {{"clients", of_status(Field::clients)},
                {"requests_in_flight", of_status(Field::in_flight)},
                {"requests_in_flight_bytes", of_status(Field::in_flight_bytes)},
                {"replies_unread_bytes", of_status(Field::unread_bytes)},
                {"watches", figures.watches}};
    return {{"raft_applied_index", of_status(Field::applied)},
            {"state_flushed_index", figures.flushed.value},
            {"keys", of_status(Field::keys)},
            {"keys_expiring", figures.keys_expiring},
            {"sessions", figures.sessions},
            {"state_bytes", figures.state_bytes},
            {"value_live_bytes", of_status(Field::large_value_bytes)},
            {"value_file_bytes", of_status(Field::value_file_bytes)},
            {"value_pinned_bytes", of_status(Field::value_pinned_bytes)},
            {"snapshot_size_bytes", figures.snapshot_bytes},
            {"snapshot_received_bytes", figures.snapshot_received_bytes}};
}

Exit print_reported(const Session& session, std::string_view actor,
                    const std::vector<blocking::NodeView>& only) {
    observe::Looker looker(*session.client);
    Value::Map states;
    for (const observe::NodeLook& node : looker.look().back().nodes) {
        if (!is_among(node, only)) continue;
        if (node.figures.empty()) {
            session.output.note(fmt::format("{}: no metrics: {}", node.name(), node.vitals.error));
            continue;
        }
        states.emplace_back(node.name(),
                            Value::Map{{std::string(actor), reported_state(node, actor)}});
    }
    print_json(session.output, states);
    return states.empty() ? Exit::unreachable : Exit::done;
}

// A node's recording ends with the present, so its replay has the actors' members.
Exit print_states(const Session& session, const std::vector<blocking::NodeView>& only) {
    const std::string actor = session.options.text("actor");
    if (actor == "bus") refuse("--actor", actor, "has no state to show", "omit --state");
    if (actor == "storage" || actor == "state_machine" || actor == "gateway")
        return print_reported(session, actor, only);
    Value::Map states;
    for (const auto& [whose, recording] : recordings_of_nodes(session)) {
        if (whose.part != recording::Part::raft) continue;
        recording::Replay replay(false);
        if (const auto fault = replay.play(recording.steps, recording::Replay::End::anywhere))
            throw replay_failure(whose, recording, replay, *fault, {});
        if (replay.turns() > 0)
            states.emplace_back(to_text(whose.node), replayed_state(replay, actor));
    }
    print_json(session.output, states);
    return states.empty() ? Exit::unreachable : Exit::done;
}

// Shows the reports of one run, and waits between them. If it has a full screen, that screen shows
// the newest report at the terminal's current size.
class TopDisplay {
public:
    explicit TopDisplay(const Session& session) : output_(session.output) {
        const auto count = session.options.number("count");
        if (!output_.out_terminal || count == 1U) return;
        const bool redraws = !count && output_.format != Format::json &&
                             session.runner.environment()("TERM") != "dumb";
        screen_.emplace(output_.out, redraws);
    }

    bool redraws() const { return screen_ && screen_->is_full_screen(); }

    void show(TopReport report) {
        report_ = std::move(report);
        if (redraws()) return draw();
        print_top_report(output_, report_);
        output_.out.flush();
    }

    // Returns false if the user quits first. Throws Failure after a signal.
    bool wait_until(Moment end) {
        do {
            throw_if_interrupted();
            if (!screen_) {
                std::this_thread::sleep_for(20ms);
                continue;
            }
            if (screen_->read_keys(20ms).find_first_of("qQ") != std::string::npos) return false;
            if (screen_->needs_drawing()) draw();
        } while (steady_now() < end);
        return true;
    }

private:
    void draw() {
        static constexpr TopFooter kFooter{
            "Press q to quit.", "Press q to quit. For the whole report, run raftbus top | less."};
        screen_->draw(
            [this](WindowSize size) { return top_frame(output_, report_, size, kFooter); });
    }

    const Output& output_;
    std::optional<LiveScreen> screen_;
    TopReport report_;
};

// Returns the nodes that --node selects, or none if it is not given.
std::vector<blocking::NodeView> selected_nodes(const Session& session) {
    const std::vector<blocking::NodeView> all = blocking::survey(*session.client, 1s);
    if (!session.options.given("node")) return {};
    return observe::nodes_named(all, session.options.text("node"), "--node");
}

Exit run_top(Session& session) {
    const Options& options = session.options;
    const Duration every = options.duration("every", 1s).value_or(2s);
    if (every < 100ms)
        refuse("--every", options.text("every"), "is too short", "use at least 100ms");
    std::uint64_t left =
        options.number("count").value_or(session.output.out_terminal ? UINT64_MAX : 1);
    if (options.on("state")) return print_states(session, selected_nodes(session));
    TopDisplay display(session);
    const std::vector<blocking::NodeView> only = selected_nodes(session);
    observe::Looker looker(*session.client);
    observe::PeerLags lags(*session.client);
    const observe::Looks& looks = looker.look();
    lags.observe(looks.back());
    if (display.redraws()) display.show(report_of_looks(session, looker.recall(), lags, only));
    for (; left > 0 && session.output.out && display.wait_until(Moment(looks.back().at + every));
         --left) {
        session.client->await_new_key();
        lags.observe(looker.look().back());
        auto report = report_of_looks(session, looker.recall(), lags, only);
        if (left == 1) report.diagnosis = observe::final_diagnosis(*session.client, looks).record();
        display.show(std::move(report));
    }
    return Exit::done;
}

}  // namespace

Verb top_verb() {
    return {.name = "top",
            .group = "Inspection",
            .summary = "show the cluster's health, its load, and who causes it",
            .details =
                "The report starts with any problems and their remedies, followed by the nodes. A "
                "terminal shows as much of the rest as fits, and q quits; a pipe receives the "
                "whole report. STATUS requests, with which monitors poll, are left out. Nodes must "
                "run with --trace. The columns are:\n"
                "  requests, messages   rate per second\n"
                "  cpu, busy            percentage of time\n"
                "  errors               percentage of requests that fail, also by a condition\n"
                "  lag                  number of log entries behind the leader; - if unknown\n"
                "  p50_us, p99_us       latency of requests, or of an actor's turns\n"
                "  sync_us              p99 latency of log syncs\n"
                "  wait_us              p99 time that a message waits in a mailbox\n"
                "  disk_ms              duration so far of the current disk operation\n"
                "The busiest prefixes and clients are estimated from samples of the last 5 to 10 "
                "seconds, for both protocols. A name that ends in * includes the rows that begin "
                "like it. Bytes include replies and watch events.\n"
                "Further tables show who holds and who waits for each lock or semaphore, the "
                "leader's remaining "
                "send window for each peer, the connections with the most requests in flight, "
                "watches and locks, and the slowest requests of the last minute, which raftbus "
                "trace why slow can explain.",
            .options = {{.name = "every",
                         .value = "TIME",
                         .help = "interval between reports (default 2s)"},
                        {.name = "count",
                         .value = "N",
                         .help = "stop after N reports (default 1; unlimited on a terminal)",
                         .letter = 'n'},
                        {.name = "node", .value = "N,…", .help = "show only these nodes"},
                        {.name = "actor",
                         .value = "ACTOR",
                         .help = "show only this actor",
                         .choices = "election|replicator|storage|state_machine|gateway|bus"},
                        {.name = "state",
                         .help = "print the internal state of election and replicator, or of "
                                 "another --actor, once as JSON"},
                        {.name = "sort",
                         .value = "COLUMN",
                         .help = "sort actors by this column, highest first",
                         .choices = "messages|busy|p50_us|p99_us|queued|wait_us"}},
            .examples = {{{"raftbus top", "refresh until you press q"},
                          {"raftbus top --sort busy", "find the busiest actor"},
                          {"raftbus top -n 1 -o json", "print one report as JSON"}}},
            .runs_long = true,
            .run = run_top};
}

}  // namespace raftbus::cli
