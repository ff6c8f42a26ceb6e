// SPDX-License-Identifier: MPL-2.0
// commands: the commands of the simulator's prompt (console.hpp).
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "base/program/display.hpp"
#include "base/program/failure.hpp"
#include "base/program/interrupt.hpp"
#include "cli/sim/console.hpp"
#include "cli/sim/picture.hpp"
#include "cli/sim/replay.hpp"
#include "cli/sim/summary.hpp"
#include "cli/sim/words.hpp"
#include "messages/text.hpp"
#include "storage/commands/command.hpp"
#include "storage/commands/transaction.hpp"
#include "storage/log/log.hpp"

namespace raftbus::cli {
namespace sim_commands {
namespace {

using namespace std::chrono_literals;
using Words = ConsoleWords;

constexpr Duration kEffectPatience = 10s;  // virtual, for an answer or an effect
constexpr std::size_t kEntriesShown = 20;
constexpr std::size_t kAnyNumber = SIZE_MAX;  // of words, for an argument that may contain blanks

// Returns "txn set a, get b", from the steps of both branches.
std::string transaction_text(std::string_view bytes) {
    const Result<Transaction> transaction = raftbus::read_transaction(bytes);
    if (!transaction) return "damaged";
    std::vector<std::string> steps;
    for (const auto* branch : {&transaction->then, &transaction->otherwise})
        for (const TransactionStep& step : *branch)
            if (step.kind != StepKind::nested)
                steps.push_back(
                    fmt::format("{} {}{}", info_of(step.kind).name, escaped(step.key),
                                step.on_range() ? ".." + escaped(step.end.value_or("")) : ""));
    return fmt::format("txn {}", fmt::join(steps, ", "));
}

std::string text_of(const Command& command) {
    switch (command.kind) {
        case CommandKind::set:
            return fmt::format("set {} = {}", escaped(command.key), escaped(command.value));
        case CommandKind::erase:
            return fmt::format("delete {}", escaped(command.key));
        case CommandKind::session:
            return "session";
        case CommandKind::transaction:
            return transaction_text(command.value);
        case CommandKind::keys:
            return "keys";
        case CommandKind::lease:
        case CommandKind::renew:
        case CommandKind::revoke:
            return "lease";
        case CommandKind::quota:
        case CommandKind::setting:
            return fmt::format("limit {}", escaped(command.key));
        case CommandKind::compact:
            return "compact";
        case CommandKind::apply:
            return "apply " + escaped(command.value);
        case CommandKind::announce:
            return "announce";
        case CommandKind::load:
            return "load";
        case CommandKind::no_op:
            break;
    }
    return "no-op";
}

void add_entries(Records& records, const Batch& batch) {
    const BatchHeader& header = batch.header;
    CommandReader reader(batch.body.view());
    for (LogIndex index = header.first; index <= header.last(); index = index.next()) {
        std::string text(to_string(header.kind));
        if (header.kind == BatchKind::commands) {
            const Result<Command> command = reader.next();
            text = command ? text_of(*command) : "damaged";
        }
        records.rows.push_back({index.value, header.term.value, std::move(text)});
    }
}

struct AnswerText {
    Exit* exit;
    std::string operator()(const sim::Unknown&) const { return {}; }
    std::string operator()(const Written& written) const {
        return fmt::format("OK revision {}", written.revision);
    }
    std::string operator()(const sim::Found& found) const { return escaped(found.value); }
    std::string operator()(const sim::Absent&) const {
        *exit = Exit::answered_no;
        return "not found";
    }
    std::string operator()(const ConditionFailed&) const {
        *exit = Exit::answered_no;
        return "condition failed";
    }
};

// The simulator treats a refused request as a broken rule, so a script must not send one.
void check_size(std::string_view what, const std::string& bytes, std::uint64_t most) {
    if (bytes.size() > most)
        throw Failure(
            Exit::refused,
            fmt::format("the {} has {} bytes, but the limit is {} bytes", what, bytes.size(), most),
            fmt::format("use a shorter {}", what));
}

Duration time_from(const std::string& word) {
    const auto time = duration_from(word, 1s);
    if (!time || *time <= 0s)
        throw Failure(Exit::refused, fmt::format("{} is not a duration", in_quotes(word)),
                      "use a duration such as 500ms, 2s or 1m");
    return *time;
}

// Returns how many nodes there have been.
std::size_t node_count(const sim::Cluster& cluster) {
    auto last = static_cast<std::uint32_t>(cluster.size());
    while (last > 1 && !cluster.born(last)) --last;
    return last;
}

std::uint32_t node_from(SimConsole& console, const std::string& word) {
    return sim_node_from(word, node_count(console.cluster()));
}

std::uint32_t alive_node_from(SimConsole& console, const std::string& word) {
    const std::uint32_t node = node_from(console, word);
    if (!console.cluster().node(node).alive())
        throw Failure(Exit::refused, fmt::format("node {} is down", node),
                      fmt::format("start {} starts it", node));
    return node;
}

// ---- time

Exit run_for(SimConsole& console, const Words& words) {
    const Duration time = time_from(fmt::to_string(fmt::join(words, " ")));
    console.act([] {});
    console.run_until([] { return false; }, time);
    return Exit::done;
}

Exit step(SimConsole& console, const Words& words) {
    const auto count = words.empty() ? std::optional<std::uint64_t>(1) : count_from(words.front());
    if (!count || *count == 0)
        throw Failure(Exit::refused, fmt::format("{} is not a number of messages", words.front()),
                      "use step or step 10");
    const bool traced = console.traces();
    if (!traced) console.trace(SimConsole::Tracing::handled);
    sim::Cluster& cluster = console.cluster();
    const std::uint64_t goal =
        cluster.messages() + std::min(*count, UINT64_MAX - cluster.messages());
    console.act([&] {
        while (cluster.messages() < goal && cluster.events().due(Moment::max()) &&
               interrupt_pending() == 0)
            cluster.events().step();
    });
    if (!traced) console.trace(SimConsole::Tracing::off);
    return Exit::done;
}

Exit finish(SimConsole& console, const Words&) {
    console.act([] {});
    sim::Simulation& run = console.simulation();
    run.end_faults_now();
    while (!run.done() && interrupt_pending() == 0) run.advance(1s);
    return run.done() ? exit_of(run.result().ending) : Exit::interrupted;
}

// ---- clients

// Returns the outcome of the client's operation, once the client has a definite answer.
std::optional<sim::Outcome> outcome_of(const sim::Workload& workload, std::uint32_t client) {
    if (const std::uint64_t revision = workload.no_op_revision(client)) return Written{revision};
    for (const sim::Operation& operation : workload.history())
        if (operation.client == client && !operation.is_unknown()) return operation.outcome;
    return std::nullopt;
}

Exit run_operation(SimConsole& console, sim::Ask ask, const std::string& key) {
    sim::Workload& workload = console.simulation().workload();
    std::uint32_t client = 0;
    console.act([&] { client = workload.add(std::move(ask), key); });
    std::optional<sim::Outcome> answer;
    const auto answered = [&] {
        answer = outcome_of(workload, client);
        return answer.has_value();
    };
    console.run_until(answered, kEffectPatience);
    if (console.simulation().done()) return exit_of(console.simulation().result().ending);
    if (!answer)
        throw Failure(Exit::unknown,
                      "no answer within 10 virtual seconds; the client keeps retrying",
                      "use show to find the leader; heal, start N or run 5s may help");
    console.print_news();
    Exit exit = Exit::done;
    console.output().out << std::visit(AnswerText{&exit}, *answer) << '\n';
    return exit;
}

Exit ask(SimConsole& console, sim::Ask ask, const std::string& key) {
    if (key.empty()) throw Failure(Exit::refused, "the key is empty", "use at least one byte");
    check_size("key", key, GatewayOptions().key_bytes_max);
    return run_operation(console, std::move(ask), key);
}

Exit no_op(SimConsole& console, const Words&) {
    return run_operation(console, sim::NoOperation{}, {});
}
Exit set(SimConsole& console, const Words& words) {
    check_size("value", words[1], GatewayOptions().value_bytes_max);
    return ask(console, sim::Set{words[1], {}}, words[0]);
}
Exit get(SimConsole& console, const Words& words) {
    return ask(console, sim::Get{}, words[0]);
}
Exit erase(SimConsole& console, const Words& words) {
    return ask(console, sim::Erase{}, words[0]);
}

// ---- processes

// Returns a command that applies `action` to the node in its argument, which must be alive.
auto on_alive_node(std::function<void(sim::Cluster&, std::uint32_t)> action) {
    return [action](SimConsole& console, const Words& words) {
        const std::uint32_t node = alive_node_from(console, words[0]);
        console.act([&] { action(console.cluster(), node); });
        return Exit::done;
    };
}

Exit start(SimConsole& console, const Words& words) {
    const std::uint32_t number = node_from(console, words[0]);
    sim::SimNode& node = console.cluster().node(number);
    if (node.alive())
        throw Failure(Exit::refused, fmt::format("node {} is already running", number),
                      fmt::format("kill {} stops it", number));
    console.act([&] { node.boot(); });
    console.run_until([&] { return node.state() != sim::SimNode::State::starting; },
                      kEffectPatience);
    if (node.runs()) return Exit::done;
    throw Failure(Exit::refused,
                  fmt::format("node {} failed to start: {}", number, node.refusal()));
}

Exit stop(SimConsole& console, const Words& words) {
    const std::uint32_t node = alive_node_from(console, words[0]);
    sim::Cluster& cluster = console.cluster();
    console.act([&] { cluster.stop(node); });
    if (console.run_until([&] { return !cluster.node(node).alive(); }, kEffectPatience))
        return Exit::done;
    throw Failure(Exit::not_executed, fmt::format("node {} has not stopped yet", node),
                  fmt::format("kill {} does not wait for it", node));
}

Exit elect(SimConsole& console, const Words& words) {
    const NodeId node(alive_node_from(console, words[0]));
    sim::Cluster& cluster = console.cluster();
    console.act([&] { cluster.campaign(node); });
    if (console.run_until([&] { return cluster.leader() == node; }, kEffectPatience))
        return Exit::done;
    throw Failure(Exit::not_executed, fmt::format("node {} did not become the leader", node.value),
                  "use show to find the leader; a candidate's log must be at least as up to date "
                  "as those of a majority");
}

// ---- members

// Sends the change to the leader, and waits until `done` holds for the configuration.
void change(SimConsole& console, const MemberChange& wanted,
            const std::function<bool(const Configuration&)>& done) {
    sim::Cluster& cluster = console.cluster();
    if (!console.run_until([&] { return cluster.leader().has_value(); }, kEffectPatience))
        throw Failure(Exit::not_executed, "there is no leader", "run 2s advances time");
    const ChangeNumber number(console.line_number() + 1);
    const auto is_done = [&] {
        const auto now = cluster.configuration();
        return now && !now->joint() && done(*now);
    };
    // The leader refuses a change until the previous one is committed.
    constexpr Duration kAskAgainAfter = std::chrono::milliseconds(200);
    for (Duration waited{}; waited < kEffectPatience; waited += kAskAgainAfter) {
        if (cluster.leader()) console.act([&] { cluster.change_members({number, wanted}); });
        if (console.run_until(is_done, kAskAgainAfter)) return;
    }
    const auto now = cluster.configuration();
    throw Failure(Exit::not_executed,
                  now ? fmt::format("the change is not complete: the members are {}", to_text(*now))
                      : "there is no leader",
                  "a majority of the new voters must answer, and at least one voter must remain");
}

Exit add(SimConsole& console, const Words& words) {
    sim::Cluster& cluster = console.cluster();
    const std::uint32_t node = sim_node_from(words.front(), cluster.size());
    if (node != node_count(cluster) + 1)
        throw Failure(Exit::refused, fmt::format("node {} is not the next node to add", node),
                      node_count(cluster) < cluster.size()
                          ? fmt::format("use add {}", node_count(cluster) + 1)
                          : "there are no more nodes to add");
    change(console, {ChangeKind::add, sim::simulated_member(NodeId(node), true)},
           [&](const Configuration& now) { return now.find(NodeId(node)) != nullptr; });
    console.act([&] { cluster.join(node); });
    const auto votes = [&] {
        const auto now = cluster.configuration();
        return now && !now->joint() && now->voter(NodeId(node));
    };
    if (console.run_until(votes, kEffectPatience)) return Exit::done;
    throw Failure(Exit::not_executed, fmt::format("node {} is still a learner", node),
                  "it becomes a voter once it has caught up");
}

Exit remove(SimConsole& console, const Words& words) {
    const NodeId node(node_from(console, words[0]));
    change(console, {ChangeKind::remove, {node}},
           [&](const Configuration& now) { return now.was_removed(node); });
    return Exit::done;
}

// ---- links and disks

Exit cut(SimConsole& console, const Words& words) {
    const SimCuts cuts =
        sim_cuts_from(fmt::to_string(fmt::join(words, " ")), node_count(console.cluster()));
    console.act([&] {
        for (const auto& [from, to] : cuts) console.cluster().cut_one_way(from, to);
    });
    return Exit::done;
}

Exit heal(SimConsole& console, const Words&) {
    console.act([&] { console.cluster().heal(); });
    return Exit::done;
}

Exit disconnect(SimConsole& console, const Words& words) {
    const NodeId a(node_from(console, words[0])), b(node_from(console, words[1]));
    if (a == b) throw Failure(Exit::refused, "these are the same node", "give two different nodes");
    console.act([&] {
        console.cluster().network().disconnect(a, b);
        console.cluster().network().disconnect(b, a);
    });
    return Exit::done;
}

// Returns a command that sets the free space on the disk of the node in its argument.
auto set_free_space(std::uint64_t bytes) {
    return [bytes](SimConsole& console, const Words& words) {
        const std::uint32_t node = node_from(console, words[0]);
        console.act([&] { console.cluster().node(node).disk().set_room(bytes); });
        return Exit::done;
    };
}

// ---- looking

Exit show(SimConsole& console, const Words&) {
    console.output().out << aligned(picture_of(console.cluster(), console.output().unicode),
                                    console.output().columns);
    return Exit::done;
}

Exit log(SimConsole& console, const Words& words) {
    sim::SimNode& node = console.cluster().node(alive_node_from(console, words[0]));
    Records records{{"index", "term", "entry"}, {}};
    const Log& log = node.log();
    if (log.first() <= log.last().index)
        for (const Batch& batch : node.log().read(log.first(), UINT64_MAX))
            add_entries(records, batch);
    const std::size_t earlier = records.rows.size() - std::min(records.rows.size(), kEntriesShown);
    records.rows.erase(records.rows.begin(),
                       records.rows.begin() + static_cast<std::ptrdiff_t>(earlier));
    console.output().out << aligned(records, console.output().columns);
    if (earlier > 0) console.output().out << fmt::format("{} earlier entries\n", grouped(earlier));
    return Exit::done;
}

Exit trace(SimConsole& console, const Words& words) {
    if (words.front() != "on" && words.front() != "off")
        throw Failure(Exit::refused,
                      fmt::format("trace expects on or off, not {}", in_quotes(words.front())),
                      "use trace on or trace off");
    console.trace(words.front() == "on" ? SimConsole::Tracing::all : SimConsole::Tracing::off);
    return Exit::done;
}

Exit seed(SimConsole& console, const Words&) {
    console.output().out << replay_command(console.settings().run) << " --interactive\n";
    return Exit::done;
}

Exit show_help(SimConsole& console, const Words&) {
    std::ostream& out = console.output().out;
    // On a low terminal, the commands whose names explain them share the last line.
    constexpr std::string_view kObvious[] = {"get", "delete", "no-op", "resume", "help"};
    const std::size_t rows = console.output().rows;
    const bool low = rows > 0 && rows < console_commands().size() + 2;
    const int name_columns = rows > 0 ? 18 : 22;
    std::string obvious;
    for (const ConsoleCommand& command : console_commands()) {
        const std::string usage = fmt::format("{} {}", command.name, command.usage);
        if (low && std::ranges::contains(kObvious, command.name))
            obvious += (command.usage.empty() ? std::string(command.name) : usage) + ", ";
        else
            out << fmt::format("  {:<{}}{}\n", usage, name_columns, command.summary);
    }
    out << (low ? fmt::format("  {}quit\n", obvious)
                : fmt::format("  {:<{}}{}\n", "quit", name_columns, "leave"));
    return Exit::done;
}

const std::vector<ConsoleCommand> kAll = {
    {"run", "TIME", "advance virtual time, for example run 2s", 1, kAnyNumber, run_for},
    {"step", "[N]", "run until the actors have handled N messages (default 1)", 0, 1, step},
    {"set", "KEY VALUE", "write a key, and run until the reply arrives", 2, 2, set},
    {"get", "KEY", "read a key", 1, 1, get},
    {"delete", "KEY", "delete a key", 1, 1, erase},
    {"no-op", "", "commit an empty entry", 0, 0, no_op},
    {"kill", "N", "kill node N's process", 1, 1, on_alive_node(&sim::Cluster::kill)},
    {"crash", "N", "cut the power of node N; unsynced writes are lost", 1, 1,
     on_alive_node([](sim::Cluster& cluster, std::uint32_t node) { cluster.crash(node); })},
    {"start", "N", "restart node N", 1, 1, start},
    {"stop", "N", "shut down node N gracefully", 1, 1, stop},
    {"pause", "N", "freeze node N's process", 1, 1, on_alive_node(&sim::Cluster::pause)},
    {"resume", "N", "resume a frozen node", 1, 1, on_alive_node(&sim::Cluster::resume)},
    {"elect", "N", "make node N start an election", 1, 1, elect},
    {"add", "N", "add the next node, initially as a learner", 1, 1, add},
    {"remove", "N", "remove node N from the cluster", 1, 1, remove},
    {"cut", "1,2|3", "partition the network into groups; 1>3 cuts one direction", 1, kAnyNumber,
     cut},
    {"heal", "", "restore all links", 0, 0, heal},
    {"disconnect", "A B", "break the connections between two nodes", 2, 2, disconnect},
    {"full", "N", "fill node N's disk", 1, 1, set_free_space(0)},
    {"room", "N", "free space on node N's disk", 1, 1, set_free_space(UINT64_MAX)},
    {"show", "", "show the cluster, one row per node", 0, 0, show},
    {"log", "N", "show the newest entries of node N's log", 1, 1, log},
    {"trace", "on|off", "start or stop showing every message", 1, 1, trace},
    {"finish", "", "heal all faults, and check the client history", 0, 0, finish},
    {"seed", "", "print the command that replays this run from its start", 0, 0, seed},
    {"help", "", "list the commands", 0, 0, show_help},
};

}  // namespace
}  // namespace sim_commands

const std::vector<ConsoleCommand>& console_commands() {
    return sim_commands::kAll;
}

}  // namespace raftbus::cli
