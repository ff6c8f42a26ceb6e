// SPDX-License-Identifier: MPL-2.0
// replay: the verb: plays one node's recording, and stops where it is told to, also in a debugger.
#include <fmt/format.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>

#include "cli/files.hpp"
#include "cli/replay/recordings.hpp"
#include "cli/trace/draw.hpp"
#include "cli/trace/filter.hpp"
#include "client/display.hpp"
#include "client/interrupt.hpp"

namespace raftbus::cli {
namespace {

using recording::Turn;

bool under_a_debugger() {
    return read_file("/proc/self/status", "this process's status", 1 << 20)
               .find("TracerPid:\t0\n") == std::string::npos;
}

// As gdb spells it.
std::string handler_of(const Turn& turn) {
    constexpr const char* kClasses[] = {"Election", "Replicator", "StorageActor", "StateMachine",
                                        "Gateway"};
    const std::string name = kClasses[static_cast<std::size_t>(turn.actor)];
    const std::string actor = "raftbus::" + name + "::";
    if (std::holds_alternative<recording::Made>(turn.given)) return actor + name;
    if (std::holds_alternative<recording::JobDone>(turn.given))
        return actor + "on_job_done(unsigned int)";
    if (const auto* delivery = std::get_if<Delivery>(&turn.given))
        return fmt::format("{}on(raftbus::{} const&, raftbus::Envelope const&)", actor,
                           name_of(delivery->message.type()));
    if (std::holds_alternative<recording::TimerFired>(turn.given))
        return actor + "on_timer(unsigned int)";
    return actor +
           (std::holds_alternative<recording::Drained>(turn.given) ? "on_drained()" : "start()");
}

std::string breakpoint_for(const Turn& turn) {
    return "tbreak '" + handler_of(turn) + "'";
}

// The words of --break: each has to be among those of the turn's line.
bool turn_matches(const std::vector<std::string>& wanted, std::string line) {
    std::ranges::replace_if(
        line, [](char c) { return std::string_view("(){}[],").find(c) != std::string_view::npos; },
        ' ');
    const std::vector<std::string> words = split(line, ' ');
    return std::ranges::all_of(wanted, [&](const std::string& pattern) {
        return std::ranges::any_of(
            words, [&](const std::string& word) { return matches_glob(word, pattern); });
    });
}

// Since midnight, of "14:02:11.048"; the digits that are left out count as nines.
std::optional<Duration> end_of_time(const std::string& text) {
    constexpr std::string_view kLatest = "23:59:59.999999";
    const auto fits = [](char c, char latest) {
        return std::isdigit(latest) ? c >= '0' && c <= '9' : c == latest;
    };
    if (text.size() < 8 || !std::ranges::equal(text, kLatest.substr(0, text.size()), fits))
        return std::nullopt;
    const std::string whole = text + std::string(kLatest.substr(text.size()));
    const auto part = [&](std::size_t at) { return std::stoi(whole.substr(at)); };
    if (part(0) > 23 || part(3) > 59 || part(6) > 60) return std::nullopt;
    return part(0) * 1h + part(3) * 1min + part(6) * 1s + Duration(part(9));
}

std::optional<Duration> until_from(const Options& options) {
    const auto until = end_of_time(options.text("until"));
    if (options.given("until") && !until)
        refuse("--until", options.text("until"), "is not a time of day",
               "write it as traces do: 14:02:11.048");
    return until;
}

// Also across midnight.
bool is_after(WallTime wall, Duration until) {
    const Duration beyond = (end_of_time(time_of_day(wall)).value_or(until) - until + 24h) % 24h;
    return beyond > 0h && beyond < 12h;
}

class Player {
public:
    Player(Session& session, NodeId node)
        : output_(session.output),
          node_(node),
          actor_(session.options.text("actor")),
          until_(until_from(session.options)),
          break_(split(session.options.text("break"), ' ')),
          verbose_(session.options.on("verbose")),
          values_(session.options.on("values")),
          debugged_(under_a_debugger()) {}

    recording::Replay replay{false,
                             {[this](const Turn& turn) { return before(turn); },
                              [this](std::string_view step) { show(step); }}};
    std::string broke;  // the line of the turn that has matched

private:
    bool before(const Turn& turn) {
        throw_if_interrupted();
        if (until_ && is_after(replay.wall_time(), *until_)) return false;
        chosen_ = actor_.empty() || actor_ == to_string(turn.actor);
        if (!chosen_ || (!verbose_ && break_.empty())) return true;
        const std::string line = turn_line(node_, replay) + bodies_text(turn);
        if (verbose_) output_.out << line << '\n';
        if (break_.empty() || !turn_matches(break_, line)) return true;
        broke = line;
        if (!debugged_) return false;
        output_.note(line);
        output_.note("its handler comes next: " + breakpoint_for(turn));
        std::raise(SIGTRAP);
        return true;
    }
    void show(std::string_view step) {
        if (!verbose_ || !chosen_) return;
        const recording::Step done = *recording::decode_step(step);
        output_.out << "    " << escaped(recording::to_text(done)) << bodies_text(done) << '\n';
    }
    std::string bodies_text(const recording::Step& step) const {
        constexpr std::size_t kBytesMax = 4 << 10;  // of each
        std::string text;
        if (!values_) return text;
        for (const SharedBytes& body : recording::bodies_in(step))
            text += " | " + escaped(body.view().substr(0, kBytesMax)) +
                    (body.size() > kBytesMax ? "…" : "");
        return text;
    }

    const Output& output_;
    const NodeId node_;
    const std::string actor_;
    const std::optional<Duration> until_;
    const std::vector<std::string> break_;
    const bool verbose_, values_, debugged_;
    bool chosen_ = false;  // the actor of this turn
};

// Becomes gdb, which plays the file again up to the handler of that turn.
[[noreturn]] void become_gdb(const Session& session, NodeId node, const recording::Replay& replay) {
    constexpr const char* kLeaveInlinedFrames =
        "python while gdb.selected_frame().type() == gdb.INLINE_FRAME: "
        "gdb.selected_frame().older().select()";
    std::vector<std::string> words = {"gdb",
                                      "-q",
                                      "-ex",
                                      "run",
                                      "-ex",
                                      breakpoint_for(replay.last_turn()),
                                      "-ex",
                                      "continue",
                                      "-ex",
                                      kLeaveInlinedFrames,
                                      "-ex",
                                      "frame",

                                      "--args",
                                      std::filesystem::read_symlink("/proc/self/exe"),
                                      "replay",
                                      "--node",
                                      std::to_string(node.value),
                                      "--actor",
                                      std::string(to_string(replay.last_turn().actor)),
                                      "--break",
                                      fmt::format("turn={}", replay.turns()),
                                      "--",
                                      session.options.words[0]};
    std::vector<char*> arguments(words.size() + 1);
    std::ranges::transform(words, arguments.begin(), [](std::string& word) { return word.data(); });
    session.output.out.flush();
    execvp(arguments[0], arguments.data());
    throw Failure(Exit::refused, with_reason("cannot start gdb"),
                  "install it: apt-get install gdb");
}

void print_end(const Session& session, NodeId node, const Player& player) {
    const recording::Replay& replay = player.replay;
    if (session.options.on("state"))
        return print_json(session.output, replayed_state(replay, session.options.text("actor")));
    const std::uint64_t turns = replay.turns() - (replay.stopped() ? 1 : 0);
    Value::Map record{{"node", std::uint64_t{node.value}}, {"turns", turns}};
    std::string text = fmt::format("{}: {} turns replay exactly", to_text(node), grouped(turns));
    for (const auto& [actor, state] : replay.described()) {
        record.emplace_back(to_string(actor), state);
        text += fmt::format("\n  {:<10}  {}", to_string(actor), state);
    }
    std::string next = player.broke;
    if (next.empty() && replay.stopped()) next = turn_line(node, replay);
    record.emplace_back("next", replay.stopped() ? Value(next) : Value());
    if (replay.stopped()) text += "\nstopped before " + next;
    if (!replay.disk_failure().empty())
        session.output.note("its disk failed in the end: " + escaped(replay.disk_failure()));
    print_record(session.output, record, text);
}

// The one that --node and --actor name.
std::pair<Whose, Recording> recording_wanted(const Session& session, const std::string& path) {
    Recordings all = recordings_in(session, path);
    const Whose whose{all.begin()->first.node, part_wanted(session.options)};
    if (all.rbegin()->first.node != whose.node)
        throw Failure(Exit::refused, "one node is replayed at a time",
                      fmt::format("choose one: --node {}", whose.node.value));
    if (!all.contains(whose))
        throw Failure(Exit::refused,
                      fmt::format("{} is not recorded in {}", whose_text(whose), path),
                      "storage, state_machine and gateway work on keys and values: start the node "
                      "with --record-values SIZE, and replay values.rbt of its data directory");
    return {whose, std::move(all[whose])};
}

Exit run_replay(Session& session) {
    const Options& options = session.options;
    const std::string& path = options.words[0];
    const bool raft = part_wanted(options) == recording::Part::raft;
    if (options.on("state") && !raft)
        throw Failure(Exit::refused, "--state is for election and replicator",
                      "look at the others with --break and --gdb");
    if (options.on("values") && raft)
        throw Failure(Exit::refused, "election and replicator are recorded without values",
                      "add --actor storage, state_machine or gateway");
    if (options.on("gdb") && !options.given("break"))
        throw Failure(Exit::refused, "--gdb needs --break", "say where to stop: --break 'term=7'");
    if (options.on("verbose") && session.output.format == Format::json)
        throw Failure(Exit::refused, "--verbose prints text", "leave out -o json");
    const auto [whose, recording] = recording_wanted(session, path);
    const NodeId node = whose.node;
    Player player(session, node);
    if (const auto fault = player.replay.play(recording.steps, recording::Replay::End::anywhere))
        throw replay_failure(whose, recording, player.replay, *fault, path);
    if (player.replay.turns() == 0)
        throw Failure(Exit::refused,
                      fmt::format("the recording of {} has no whole turn", to_text(node)));
    if (!player.broke.empty() && options.on("gdb")) become_gdb(session, node, player.replay);
    print_end(session, node, player);
    if (options.given("break") && player.broke.empty())
        throw Failure(Exit::answered_no,
                      "no turn matches --break " + in_quotes(options.text("break")),
                      "--verbose lists them all");
    return Exit::done;
}

}  // namespace

Verb replay_verb() {
    return {
        .name = "replay",
        .group = "Watching",
        .synopsis = "FILE",
        .summary = "run a node's actors again, from a recording",
        .details =
            "Gives the real classes the recorded messages, timers, clock and random numbers, and "
            "compares all that they do with the recording, byte for byte. Exits with 1 at the "
            "first difference, or where a check fails.\n"
            "Nodes always record the recent past of election and replicator. raftbus trace last -w "
            "FILE fetches it; a node "
            "that crashes leaves crash.rbt in its data directory, and SIGUSR1 makes dump.rbt "
            "there. The other actors are in values.rbt of a node with --record-values, and in the "
            "file of raftbus sim -w FILE (docs/replay.md).",
        .options =
            {{.name = "node", .value = "N", .help = "whose recording, if the file has several"},
             {.name = "actor",
              .value = "ACTOR",
              .help = "replay, show and stop this one (default: election and replicator)",
              .choices = "election|replicator|storage|state_machine|gateway"},
             {.name = "values",
              .value = "",
              .help = "lines also show the bodies of messages, and what the disk answers"},
             {.name = "until",
              .value = "TIME",
              .help = "stop after this time of day, such as 14:02:11.048"},
             {.name = "break",
              .value = "WORDS",
              .help =
                  "stop before the first turn whose line has all these words; * matches anything"},
             {.name = "gdb", .value = "", .help = "start gdb, stopped in the handler of that turn"},
             {.name = "state",
              .value = "",
              .help = "print all members of election and replicator at the end, as JSON"},
             {.name = "verbose",
              .value = "",
              .help = "print each turn, and what the actor does in it",
              .letter = 'v'},
             {.name = "output",
              .value = "FORMAT",
              .help = "output format: text or json",
              .letter = 'o',
              .choices = "text|json"}},
        .examples = {{{"raftbus replay data/crash.rbt", "fail again, as the node did"},
                      {"raftbus replay f.rbt --node 2 --actor election -v",
                       "each step of its elections"},
                      {"raftbus replay f.rbt --node 2 --break 'Lead term=7' --gdb",
                       "debug how it begins to lead"}}},
        .words_min = 1,
        .words_max = 1,
        .speaks_to_cluster = false,
        .in_shell = false,
        .run = run_replay};
}

}  // namespace raftbus::cli
