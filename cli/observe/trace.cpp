// SPDX-License-Identifier: MPL-2.0
// trace: the messages of all nodes in one order: live, from their recorders, or from a file.
#include <fmt/format.h>

#include <algorithm>
#include <csignal>
#include <filesystem>

#include "base/program/interrupt.hpp"
#include "cli/observe/recordings.hpp"
#include "cli/observe/sink.hpp"
#include "cli/observe/why.hpp"
#include "clients/cpp/blocking/survey.hpp"
#include "messages/protocol/field.hpp"
#include "messages/text.hpp"
#include "observe/health/questions.hpp"
#include "observe/trace/draw.hpp"
#include "observe/trace/past_marks.hpp"
#include "observe/trace/source.hpp"

namespace raftbus::cli {
namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

constexpr std::uint64_t kDefaultCount = 1'000;
constexpr std::uint64_t kDefaultRate = 2'000;
constexpr auto kReorderWindow = 100ms;
constexpr auto kTraceSurveyPatience = 300ms;
constexpr auto kSurveyEvery = 2s;  // while some member's trace endpoint is unknown
constexpr auto kSilentAfter = 3s;  // A node reports its progress every second.
constexpr Duration kAround = 50ms;

// Sends a query to the nodes that the options name.
class TracedNodes {
public:
    TracedNodes(Session& session, TraceQuery query) : session_(session) {
        const auto began = Clock::now();
        const observe::TraceFilter filter = observe::TraceFilter::from(session.options);
        wanted_ = filter.nodes();
        views = blocking::survey_again(*session.client,
                                       std::min<Duration>(session.client->timeout(), 2s), cluster_);
        for (const NodeId node : wanted_)
            if (!std::ranges::contains(views, node.value, &blocking::NodeView::node))
                refuse("--node", to_text(node), "is not a member",
                       "raftbus members lists the members");
        // The marks of a request may be on any node. Peers stand in for a node that is silent, and
        // any node can fall silent during a live trace.
        const auto is_silent = [&](const blocking::NodeView& view) {
            return view.trace().empty() &&
                   wanted_.contains(NodeId(static_cast<NodeId::rep>(view.node)));
        };
        const std::string form = session.options.text("view");
        if (filter.follows_marks() || !query.past_us || form == "ladder" || form == "path" ||
            std::ranges::any_of(views, is_silent))
            wanted_.clear();
        if (query.past_us) query.past_us += (Clock::now() - began) / 1us;
        past_us = query.past_us;
        source.emplace(*session.client, query);
        connect(views);
        std::string whys;
        for (const auto& [node, why] : missing_) {
            gaps.push_back(trace_gap(node, "not traced: " + why));
            whys += fmt::format("; n{}: {}", node.value, why);
        }
        if (connected.empty())
            throw Failure(Exit::unreachable, "no node can be traced" + whys,
                          "check the nodes with raftbus status");
    }

    void look_for_the_missing() {
        if (missing_.empty() || Clock::now() < next_survey_) return;
        next_survey_ = Clock::now() + kSurveyEvery;
        try {
            connect(blocking::survey_again(*session_.client, kTraceSurveyPatience, cluster_));
        } catch (const Failure& nobody) {  // the cluster may be down for a moment only
            if (nobody.exit != Exit::unreachable) throw;
        }
    }

    std::vector<blocking::NodeView> views;  // The members, as the first survey found them.
    std::uint64_t past_us = 0;              // As in the query that was sent.
    std::set<NodeId> connected;
    std::optional<observe::TraceSource> source;
    std::vector<observe::OrderedEvent> gaps;  // for the nodes that were missing at first

private:
    void connect(const std::vector<blocking::NodeView>& members) {
        missing_.clear();
        for (const blocking::NodeView& view : members) {
            const NodeId node(static_cast<NodeId::rep>(view.node));
            if (!wanted_.empty() && !wanted_.contains(node)) continue;
            source->connect(view.trace());
            if (view.trace().empty())
                missing_[node] = view.status ? "it runs without --trace" : view.reason;
            else
                connected.insert(node);
        }
    }

    Session& session_;
    std::string cluster_;
    std::set<NodeId> wanted_;  // empty: all
    std::map<NodeId, std::string> missing_;
    Clock::time_point next_survey_ = Clock::now() + kSurveyEvery;
};

// With --write, for raftbus replay. The events are worth keeping without them.
void add_recordings(const Session& session, TraceSink& sink) try {
    if (!sink.file()) return;
    for (const auto& [whose, recording] : recordings_of_nodes(session))
        sink.file()->add_steps(whose, recording.build, recording.steps);
    sink.flush();
} catch (const Failure& failure) {
    if (failure.exit != Exit::unreachable) throw;
    session.output.note(std::string("the file has no recordings: ") + failure.what());
}

void trace_live(Session& session) {
    const Options& options = session.options;
    const observe::TraceFilter filter = trace_filter_of(session);
    TraceQuery query = filter.query();
    query.rate =
        options.number("rate").value_or(filter.selects_requests_itself() ? 0 : kDefaultRate);
    const auto span = options.duration("for", 1s);
    TracedNodes nodes(session, query);
    const bool endless = span || options.given("write");
    TraceSink sink(session, endless ? UINT64_MAX : kDefaultCount);
    for (const observe::OrderedEvent& gap : nodes.gaps) sink.add(gap);
    if (!span && !options.given("count"))
        session.output.note(
            fmt::format("stops {}on Ctrl-C; use -n or --for to change this",
                        endless ? "" : fmt::format("after {} events or ", kDefaultCount)));

    observe::TraceMerge merge(kReorderWindow);
    std::map<NodeId, Clock::time_point> heard;
    for (const NodeId node : nodes.connected) heard[node] = Clock::now();
    const auto deadline = span ? Clock::now() + *span : Clock::time_point::max();
    while (!sink.full() && Clock::now() < deadline && interrupt_pending() == 0) {
        nodes.look_for_the_missing();
        for (TraceEvent& event : nodes.source->receive(50ms)) {
            heard[event.node] = Clock::now();
            merge.add(std::move(event), Clock::now());
        }
        for (const NodeId node : filter.nodes())
            if (heard.contains(node) && Clock::now() > heard[node] + kSilentAfter) {
                heard.erase(node);
                sink.add(
                    trace_gap(node, "it has fallen silent; the following events are its peers'"));
            }
        for (const observe::OrderedEvent& ordered : merge.take_ready(Clock::now()))
            sink.add(ordered);
        sink.flush();
    }
    for (const observe::OrderedEvent& ordered : merge.take_all()) sink.add(ordered);
    sink.finish(query.rate);
    const int signal = interrupt_pending();  // the usual end of a recording
    clear_interrupt();
    add_recordings(session, sink);
    if (signal != 0) std::raise(signal);
    throw_if_interrupted(sink.file() ? "interrupted; the trace is saved" : "interrupted");
}

using EventsByNode = std::map<NodeId, std::vector<TraceEvent>>;

// The flight recorders hold only messages, so each node is asked for the marks of its requests.
// `complete` has the nodes whose events end with a Progress event.
void add_past_marks(Session& session, const TracedNodes& nodes, const std::set<NodeId>& complete,
                    EventsByNode& events) {
    const bool needed = observe::TraceFilter::from(session.options).follows_marks() ||
                        session.options.given("type");
    // Marks contain keys, and a written recording is meant to be attached to a bug report.
    if (session.options.given("write") && !needed) return;
    std::vector<blocking::NodeView> asked = nodes.views;
    std::erase_if(asked, [&](const blocking::NodeView& view) {
        return !complete.contains(NodeId(static_cast<NodeId::rep>(view.node)));
    });
    for (const auto& [node, answer] : observe::ask_nodes(*session.client, asked, {{"ask", "marks"}},
                                                         session.client->timeout())) {
        std::string lack = answer.error;
        if (lack.empty()) {
            if (!observe::insert_past_marks(events[NodeId(static_cast<NodeId::rep>(node))],
                                            answer.value, nodes.past_us,
                                            session.options.on("errors")))
                lack = "it has not kept all of them";
            if (!answer.value["with_keys"].is_true()) lack = "it hides keys without a quorum";
        }
        if (needed && !lack.empty())
            session.output.note(fmt::format("n{}: requests may be missing: {}", node, lack));
    }
}

bool asks_for_marks(const TraceQuery& query) {
    const auto among = [](const std::vector<std::string>& names, std::string_view name) {
        return names.empty() || std::ranges::contains(names, name);
    };
    return !query.term && among(query.types, observe::kMarkEventType) &&
           (among(query.actors, to_string(ActorName::gateway)) ||
            among(query.actors, to_string(ActorName::state_machine)));
}

std::vector<observe::OrderedEvent> recall_events(Session& session, const TraceQuery& query) {
    TracedNodes nodes(session, query);
    std::set<NodeId> awaited = nodes.connected, complete;
    EventsByNode received;
    for (auto heard = Clock::now();
         !awaited.empty() && Clock::now() < heard + session.client->timeout();) {
        for (TraceEvent& event : nodes.source->receive(50ms)) {
            if (!awaited.contains(event.node)) continue;
            if (event.type == kTraceProgress) complete.insert(awaited.extract(event.node));
            heard = Clock::now();
            received[event.node].push_back(std::move(event));
        }
        throw_if_interrupted();
    }
    for (const NodeId node : awaited)
        nodes.gaps.push_back(trace_gap(node, "it did not send all recorded events"));
    if (asks_for_marks(query)) add_past_marks(session, nodes, complete, received);
    observe::TraceMerge merge(0ms);
    for (auto& [node, events] : received)
        for (TraceEvent& event : events) merge.add(std::move(event), Clock::now());
    std::vector<observe::OrderedEvent> events = merge.take_all();
    events.insert(events.begin(), nodes.gaps.begin(), nodes.gaps.end());
    return events;
}

void trace_last(Session& session) {
    Options span;
    if (session.options.words.size() > 1)
        span.add("time", {.value = session.options.words[1], .where = "trace last"});
    // A path needs all events, because its causes may serve other requests.
    TraceQuery query =
        session.options.text("view") == "path" ? TraceQuery() : trace_filter_of(session).query();
    query.past_us = std::max<std::uint64_t>(span.duration("time", 1s).value_or(5s).count(), 1);
    const std::vector<observe::OrderedEvent> events = recall_events(session, query);
    TraceSink sink(session);
    for (const observe::OrderedEvent& ordered : events) sink.add(ordered);
    sink.finish();
    add_recordings(session, sink);
}

void trace_around(Session& session) {
    const std::string& name = session.options.words[1];
    const observe::RequestName wanted = observe::RequestName::parse("trace around", name);
    const std::vector<observe::OrderedEvent> events =
        recall_events(session, {.past_us = kIndexEnd});
    // A short ID can match a request from each run of a node. The newest one is meant.
    RequestId request;
    for (const observe::OrderedEvent& ordered : events)
        if (wanted.matches(ordered.event.request)) request = ordered.event.request;
    std::set<std::int64_t> times;
    for (const observe::OrderedEvent& ordered : events)
        if (request && ordered.event.request == request) times.insert(ordered.event.wall.value);
    TraceSink sink(session);
    for (const observe::OrderedEvent& ordered : events) {
        const TraceEvent& event = ordered.event;
        const bool near = !times.empty() && event.wall.value >= *times.begin() - kAround.count() &&
                          event.wall.value <= *times.rbegin() + kAround.count();
        if (near || event.type == kGapType || event.type == kTraceProgress) sink.add(ordered);
    }
    sink.finish();
    add_recordings(session, sink);
    if (times.empty())
        throw Failure(Exit::answered_no, "no node has recorded events for " + name,
                      "the request is too old, or was sent in a batch under another request's ID");
}

// Returns how many events of the file precede the silence of each node of --node.
std::map<NodeId, std::uint64_t> silences_in(const Session& session, const std::string& path) {
    std::map<NodeId, std::uint64_t> silences;
    // A pipe cannot be read twice.
    if (std::error_code unknown;
        !session.options.given("node") || !std::filesystem::is_regular_file(path, unknown))
        return silences;
    for (const NodeId node : observe::TraceFilter::from(session.options).nodes())
        silences[node] = 0;
    node::TraceReader file(path);
    for (std::uint64_t count = 1; const auto event = file.next(); ++count)
        if (event->type != kGapType && silences.contains(event->node))
            silences[event->node] = count;
    return silences;
}

void trace_read(Session& session) {
    const std::string& path = session.options.words[1];
    node::TraceReader file(path);
    TraceSink sink(session);
    const auto silences = silences_in(session, path);
    std::uint64_t count = 0;
    for (auto event = file.next(); event && !sink.full(); event = file.next(), ++count) {
        for (const auto& [node, from] : silences)
            if (count >= from) sink.set_silent(node, true);
        sink.add({std::move(*event)});
    }
    if (!sink.full() && file.broke_off())
        session.output.note(path + " is truncated; the rest cannot be read");
    sink.finish();
}

// Times, and the numbers of messages and requests, do not count.
void trace_diff(Session& session) {
    struct Side {
        node::TraceReader file;
        observe::TraceFilter filter;
        std::optional<TraceEvent> next() {
            std::optional<TraceEvent> event = file.next();
            while (event && event->type != kGapType && !filter.wants(*event)) event = file.next();
            return event;
        }
    };
    const Output& output = session.output;
    const std::vector<std::string>& words = session.options.words;
    const observe::TraceFilter filter = observe::TraceFilter::from(session.options);
    Side one{node::TraceReader(words[1]), filter}, other{node::TraceReader(words[2]), filter};
    const auto essence = [](const TraceEvent& e) {
        return std::tie(e.node, e.kind, e.actor, e.other, e.text);
    };
    std::uint64_t same = 0;
    std::optional<TraceEvent> a, b;
    while (a = one.next(), b = other.next(), a && b && essence(*a) == essence(*b)) ++same;
    if (one.file.broke_off() && !a) output.note(words[1] + " is truncated");
    if (other.file.broke_off() && !b) output.note(words[2] + " is truncated");
    if (!a && !b && same == 0)
        throw Failure(Exit::refused, "neither file has an event to compare",
                      "raftbus trace read FILE shows which events match the filters");
    if (!a && !b)
        return print_record(output, {{"same", same}},
                            fmt::format("all {} events are the same", same));
    print_record(output,
                 {{"same", same},
                  {"a", a ? observe::event_record(*a) : Value()},
                  {"b", b ? observe::event_record(*b) : Value()}},
                 fmt::format("< {}\n> {}", a ? observe::event_line(output, *a) : "(the end)",
                             b ? observe::event_line(output, *b) : "(the end)"));
    throw Failure(Exit::answered_no, fmt::format("the files differ after {} events", same));
}

constexpr std::string_view kOnlyNodes =
    "for rate count view write actor type term key prefix errors request heartbeats values all";

constexpr Subcommand kTraceActions[] = {
    {.name = "why",
     .synopsis = "[QUESTION|KEY [REQUEST]]",
     .summary = "list what is wrong, with causes and next steps",
     .details =
         "Measures what clients get, and lists current and then recent problems, the worst first. "
         "A question prints one chain of causes instead, and exits with 1 if its root is unknown:\n"
         "  leader, term        the last election, or why there is no leader\n"
         "  commit              which voters delay the writes\n"
         "  refused [REQUEST]   the last error that a client has received\n"
         "  slow [REQUEST]      the last request that took 50 ms or more\n"
         "  [key] KEY           who last changed the key, or why it has expired",
     .without = kOnlyNodes,
     .examples = {{{"raftbus trace why", "start here when something is wrong"},
                   {"raftbus trace why leader", "explain the last election"}}},
     .run = trace_why},
    {.name = "live",
     .summary = "show messages as they happen (the default)",
     .details = "The nodes apply all filters except --node, --key, --prefix and --errors. For a "
                "node that is frozen or dead, --node shows what its peers saw.",
     .examples = {{{"raftbus trace --key colour", "follow the requests for one key"}}},
     .run = trace_live},
    {.name = "last",
     .synopsis = "[TIME]",
     .summary = "show the messages of the last TIME (default 5s)",
     .details = "Shows what the running nodes remember. Those messages have no fields except the "
                "term.",
     .without = "for rate values",
     .examples = {{{"raftbus trace last 1m --errors", "show the requests that have just failed"},
                   {"raftbus trace last 1m --key colour --view path",
                    "show where the last request for a key spent its time"}}},
     .run = trace_last},
    {.name = "around",
     .synopsis = "REQUEST",
     .summary = "show all messages within 50 ms of a request",
     .without = "for rate values",
     .examples = {{{"raftbus trace around n1-42", "show what happened beside one request"}}},
     .run = trace_around},
    {.name = "record",
     .summary = "save a live trace in the file that -w names",
     .examples = {{{"raftbus trace record -w run.rbt --for 10s", "record for ten seconds"}}},
     .run = trace_live},
    {.name = "read",
     .synopsis = "FILE",
     .summary = "show a saved trace",
     .without = "for rate values",
     .examples = {{{"raftbus trace read run.rbt --view ladder", "draw one column per node"}}},
     .run = trace_read},
    {.name = "diff",
     .synopsis = "FILE FILE",
     .summary = "show the first event in which two traces differ",
     .details = "Ignores times and IDs. Exits with 1 if the files differ.",
     .without = "for rate count view write values errors",
     .examples = {{{"raftbus trace diff old.rbt new.rbt", "compare two runs"}}},
     .run = trace_diff},
    {.name = "check",
     .synopsis = "[FILE]",
     .summary = "check recordings against a model of Raft",
     .details = "Replays the recordings of the running nodes, or those in FILE. Exits with 1 if a "
                "safety rule is violated, and with 3 if data is missing "
                "(docs/operations/replay.md).",
     .without = kOnlyNodes,
     .examples = {{{"raftbus trace check", "check the running nodes"}}},
     .run = trace_check}};

const Subcommand& trace_action(const Options& options) {
    return subcommand_named(*find_verb("trace"), options.word(0, "live"));
}

Exit run_trace(Session& session) {
    const Options& options = session.options;
    const Subcommand& action = trace_action(options);
    const auto wrong = [&](const std::string& what) {
        return Failure(Exit::refused, fmt::format("trace {} {}", action.name, what),
                       fmt::format("see raftbus trace {} --help", action.name));
    };
    const std::size_t given = std::max<std::size_t>(options.words.size(), 1) - 1;
    const std::size_t most = split(action.synopsis, ' ').size();
    if (given > most || (given < most && !action.synopsis.starts_with('[')))
        throw wrong(
            fmt::format("expects {}", action.synopsis.empty() ? "no arguments" : action.synopsis));
    for (const std::string& name : split(action.without, ' '))
        if (options.given(name)) throw wrong("does not accept --" + name);
    if (action.name == "record" && !options.given("write")) throw wrong("needs -w FILE");
    const std::string view = options.text("view", "text");
    if (view != "text" && (options.given("write") || session.output.format == Format::json))
        refuse("--view", view, "cannot be used with -w or -o json");
    if (view == "path" && (action.run == trace_live || options.given("count")))
        refuse("--view", view, "cannot be used with a live trace or with -n",
               "use raftbus trace last --view path, or give a data command --trace");
    if (view == "otlp" && !options.given("request"))
        refuse("--view", view, "requires a single request", "add --request ID");
    if (view == "perfetto" && session.output.out_terminal)
        refuse("--view", view, "is a binary format", "redirect the output: > run.pftrace");
    action.run(session);
    return Exit::done;
}

std::vector<OptionSpec> trace_options() {
    std::vector<OptionSpec> options = observe::trace_filter_specs();
    options.insert(
        options.end(),
        {{.name = "errors", .help = "show only failed requests, with their steps"},
         {.name = "all",
          .help = "show everything: both events of each message, all fields, and housekeeping"},
         {.name = "count",
          .value = "N",
          .help = "stop after this many events (live: default 1000)",
          .letter = 'n'},
         {.name = "for", .value = "TIME", .help = "stop after this time, for example 10s"},
         {.name = "rate",
          .value = "N",
          .help =
              "maximum events per second from each node; excess events are only counted "
              "(default 2000; unlimited with 0, --key, --prefix, --errors, or a short --request)"},
         {.name = "view",
          .value = "VIEW",
          .help = "text, ladder (one column per node), tree (by cause), path (where the last "
                  "matching request spent its time), or an export format: mermaid, perfetto, "
                  "shiviz, otlp",
          .choices = "text|ladder|tree|path|mermaid|perfetto|shiviz|otlp"},
         {.name = "values",
          .help =
              "live: show the keys and values of log entries, which are read with your credential"},
         {.name = "write",
          .value = "FILE",
          .help = "write the events to a new file",
          .letter = 'w'}});
    return options;
}

}  // namespace

Verb trace_verb() {
    return {
        .name = "trace",
        .group = "Inspection",
        .synopsis = "[SUBCOMMAND]",
        .summary = "show the messages between nodes, or find a cause",
        .details =
            "On a terminal, prints each step once: time, request, nodes, receiving actor, and the "
            "message with the fields of the Raft paper. raftbus help messages explains the "
            "messages. A request shows its sender, and a reply its revision or its error. A "
            "repeated message becomes one counted line. Every name in a trace works in the "
            "filters. Nodes must run with --trace.\n"
            "With --all or -o text, and in a pipe, prints one line per event with all fields: "
            "time, node, actor, direction (-> sent, <- handled, * a note by the actor), the other "
            "actor, the message, and the request ID. Causes precede their effects; unrelated "
            "events are ordered by timestamp. Keys and values are shown only as sizes, except in "
            "the gateway's notes and with --values.\n"
            "Housekeeping (heartbeats, status requests, reports, digest checks, the replication of "
            "tick entries, and on a terminal the opening of sessions) is hidden unless you give "
            "--all, --heartbeats, --type, --key, --prefix, --errors or --request.",
        .subcommands = kTraceActions,
        .options = trace_options(),
        .examples = {{{"raftbus trace why", "start here when something is wrong"},
                      {"raftbus trace last 1m --type '*Vote*' --view ladder",
                       "show a recent election as a diagram"},
                      {"raftbus trace last 1m --errors",
                       "show the requests that have just failed"}}},
        .words_max = 3,
        .offline =
            [](const Options& options) {
                return options.words.size() > 1 && trace_action(options).synopsis.contains("FILE");
            },
        .run = run_trace};
}

}  // namespace raftbus::cli
