// SPDX-License-Identifier: MPL-2.0
// replay: the verb: plays one node's recording, and stops where it is told to, also in a debugger.
#include <fmt/format.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>

#include "base/program/child.hpp"
#include "base/program/display.hpp"
#include "base/program/files.hpp"
#include "base/program/interrupt.hpp"
#include "cli/observe/checkpoint.hpp"
#include "cli/observe/recordings.hpp"
#include "cli/runner.hpp"
#include "messages/text.hpp"
#include "node/recording/data/log_replay.hpp"
#include "observe/trace/brief.hpp"
#include "observe/trace/draw.hpp"
#include "observe/trace/filter.hpp"

namespace raftbus::cli {
namespace {

using namespace std::chrono_literals;
using recording::Turn;

bool under_a_debugger() {
    return !read_file("/proc/self/status", "this process's status", 1 << 20)
                .contains("TracerPid:\t0\n");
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

// Returns the type of the message that the step delivers or sends; empty if it has none.
std::string_view message_type_in(const recording::Step& step) {
    if (const auto* sent = std::get_if<recording::Sent>(&step))
        return name_of(sent->message.type());
    const auto* turn = std::get_if<Turn>(&step);
    const auto* delivery = turn ? std::get_if<Delivery>(&turn->given) : nullptr;
    return delivery ? name_of(delivery->message.type()) : "";
}

// The words of --break: each has to be among those that any view prints for the turn.
bool turn_matches(const std::vector<std::string>& wanted, const Turn& turn,
                  const std::string& line) {
    const std::string_view type = message_type_in(turn);
    std::string forms = line + " " + observe::with_paper_names(type, line);
    if (const auto* delivery = std::get_if<Delivery>(&turn.given))
        forms += " from " + to_text(delivery->envelope.from.node);
    for (const std::string& field : observe::brief_fields(type, line)) forms.append(" ") += field;
    std::string bare = forms;
    std::ranges::replace_if(
        bare, [](char c) { return std::string_view("(){}[],").contains(c); }, ' ');
    const std::vector<std::string> words = split(forms + " " + bare, ' ');
    return std::ranges::all_of(wanted, [&](const std::string& pattern) {
        // A field that was copied from a trace may contain brackets.
        return std::ranges::any_of(words, [&](const std::string& word) {
            return word == pattern || observe::matches_glob(word, pattern);
        });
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
               "use the format of traces, such as 14:02:11.048");
    return until;
}

// Also across midnight.
bool is_after(WallTime wall, Duration until) {
    const Duration beyond =
        (end_of_time(observe::time_of_day(wall)).value_or(until) - until + 24h) % 24h;
    return beyond > 0h && beyond < 12h;
}

std::uint64_t whole_turns(const recording::Played& replay) {
    return replay.turns() - (replay.stopped() ? 1 : 0);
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

    // For the replay that is then named in `played`.
    recording::Played::Watch watch() {
        return {[this](const Turn& turn) { return before(turn); },
                [this](std::string_view step) { show(step); },
                std::bind_front(&Player::show_mark, this)};
    }
    const recording::Played* played = nullptr;
    std::string broke;  // the line of the turn that has matched

private:
    bool before(const Turn& turn) {
        throw_if_interrupted();
        if (until_ && is_after(played->wall_time(), *until_)) return false;
        chosen_ = actor_.empty() || actor_ == to_string(turn.actor);
        if (!chosen_ || (!verbose_ && break_.empty())) return true;
        const std::string line = turn_line(node_, *played) + bodies_text(turn);
        if (verbose_)
            output_.out << observe::details_for(output_, message_type_in(turn), line) << '\n';
        if (break_.empty() || !turn_matches(break_, turn, line)) return true;
        broke = line;
        if (!debugged_) return false;
        output_.note(line);
        output_.note("to stop in the next turn's handler: " + breakpoint_for(turn));
        std::raise(SIGTRAP);
        return true;
    }
    void show(std::string_view step) {
        if (!verbose_ || !chosen_) return;
        const recording::Step done = *recording::decode_step(step);
        output_.out << "    "
                    << observe::details_for(output_, message_type_in(done),
                                            escaped(recording::to_text(done)))
                    << bodies_text(done) << '\n';
    }
    void show_mark(RequestId request, std::string_view text, const MarkFacts& facts) {
        if (!verbose_ || !chosen_) return;
        TraceEvent mark{.type = std::string(observe::kMarkEventType),
                        .text = std::string(text),
                        .facts = facts};
        if (!values_) hide_keys(mark.text, mark.facts);
        output_.out << "    * " << observe::whole_text(mark) << "  " << to_text(request) << '\n';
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

// Runs gdb, which plays the file again up to the handler of that turn. It usually ends by killing
// that process, so this one removes what that has left in its temporary directory. `data`:
// for --data, unless it is empty.
Exit run_gdb(const Session& session, NodeId node, const recording::Played& replay,
             const std::string& data = {}) {
    constexpr const char* kLeaveInlinedFrames =
        "python while gdb.selected_frame().type() == gdb.INLINE_FRAME: "
        "gdb.selected_frame().older().select()";
    std::vector<std::string> words = {"gdb",
                                      "-q",
                                      "-ex",
                                      "set print thread-events off",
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
                                      fmt::format("turn={}", replay.turns())};
    if (!data.empty()) words.insert(words.end(), {"--data", data});
    words.insert(words.end(), {"--", session.options.words[0]});
    const std::vector<char*> arguments = exec_array(words);
    session.output.out.flush();
    const ScratchDirectory scratch("raftbus-gdb");
    setenv("TMPDIR", scratch.path.c_str(), 1);
    pid_t gdb = 0;
    if ((errno = posix_spawnp(&gdb, arguments[0], nullptr, nullptr, arguments.data(), environ)) !=
        0)
        throw Failure(Exit::refused, with_reason("cannot start gdb"),
                      "install it: apt-get install gdb");
    std::signal(SIGINT, SIG_IGN);  // Ctrl-C is for gdb
    int status = 0;
    while (waitpid(gdb, &status, 0) < 0 && errno == EINTR) continue;
    return status == 0 ? Exit::done : Exit::answered_no;
}

// `summary`: what has gone well so far.
void print_end(const Session& session, NodeId node, const Player& player,
               const std::string& summary) {
    const recording::Played& replay = *player.played;
    Value::Map record{{"node", std::uint64_t{node.value}}, {"turns", whole_turns(replay)}};
    std::string text = fmt::format("{}: {}", to_text(node), summary);
    for (const auto& [actor, state] : replay.described()) {
        record.emplace_back(to_string(actor), state);
        text += fmt::format("\n  {:<10}  {}", to_string(actor), state);
    }
    std::string next = player.broke;
    if (next.empty() && replay.stopped()) next = turn_line(node, replay);
    record.emplace_back("next", replay.stopped() ? Value(next) : Value());
    if (replay.stopped())
        text += "\nstopped before " +
                observe::details_for(session.output, message_type_in(replay.last_turn()), next);
    print_record(session.output, record, text);
}

Exit verdict(const Options& options, const Player& player) {
    if (options.given("break") && player.broke.empty())
        throw Failure(Exit::answered_no,
                      "no turn matches --break " + in_quotes(options.text("break")),
                      "--verbose lists all turns");
    return Exit::done;
}

Exit replay_steps(Session& session, node::Whose whose, const node::Recording& recording) {
    const Options& options = session.options;
    Player player(session, whose.node);
    recording::Replay replay(false, player.watch(), session.runner.machine());
    player.played = &replay;
    if (const auto fault = replay.play(recording.steps, recording::Replay::End::anywhere))
        throw replay_failure(whose, recording, replay, *fault, options.words[0]);
    if (replay.turns() == 0)
        throw Failure(Exit::refused,
                      fmt::format("the recording of {} has no complete turn", whose_text(whose)));
    if (!player.broke.empty() && options.on("gdb")) return run_gdb(session, whose.node, replay);
    if (!replay.disk_failure().empty())
        session.output.note("the recording ends with a disk failure: " +
                            escaped(replay.disk_failure()));
    if (options.on("state"))
        print_json(session.output, replayed_state(replay, options.text("actor")));
    else
        print_end(session, whose.node, player,
                  grouped(whole_turns(replay)) + " turns replay exactly");
    return verdict(options, player);
}

// --data, or else the directory of the file.
std::string data_directory(const Options& options) {
    if (options.given("data")) return options.text("data");
    const std::string directory = std::filesystem::path(options.words[0]).parent_path();
    if (Checkpoint::is_in(directory.empty() ? "." : directory))
        return directory.empty() ? "." : directory;
    throw Failure(Exit::refused, "the state machine is replayed from a checkpoint and the log",
                  "pass the node's data directory with --data");
}

// `recording` is that of the node's election and replicator.
Exit replay_log(Session& session, NodeId node, const node::Recording& recording) {
    const Options& options = session.options;
    const std::string directory = data_directory(options);
    const recording::AppliedPast past = recording::applied_past_in(recording.steps);
    std::optional<ScratchDirectory> for_gdb;  // it has to find the same, though the node may flush
    if (options.on("gdb")) Checkpoint::copy(directory, for_gdb.emplace("raftbus-data").path);
    const Checkpoint checkpoint(for_gdb ? for_gdb->path : directory, session.runner.machine());
    const LogIndex flushed = checkpoint.state().applied().index,
                   last = checkpoint.log().last().index;
    if (past.last() <= flushed)
        throw Failure(Exit::refused,
                      fmt::format("the recording applies nothing after entry {}, up to which the "
                                  "state in {} is flushed",
                                  flushed.value, directory),
                      "replay before the node flushes or stops, or use the --data of another node");
    if (past.last() > last)
        throw Failure(Exit::refused,
                      fmt::format("the recording applies entry {}, but the log in {} ends with {}",
                                  past.last().value, directory, last.value),
                      "use the --data of a node that has those entries");
    Player player(session, node);
    recording::LogReplay replay(node, checkpoint.state(), checkpoint.log(), player.watch());
    player.played = &replay;
    if (const auto fault = replay.play(past))
        throw replay_failure({node, recording::Part::state_machine}, recording, replay, *fault,
                             options.words[0] + " --data " + directory);
    if (!player.broke.empty() && for_gdb) return run_gdb(session, node, replay, for_gdb->path);
    print_end(session, node, player,
              fmt::format("reapplied the log after entry {}; {} recorded digests match",
                          flushed.value, grouped(replay.compared())));
    return verdict(options, player);
}

void refuse_conflicts(const Session& session, recording::Part part) {
    const Options& options = session.options;
    const bool machine = part == recording::Part::state_machine;
    if (options.on("state") && machine)
        throw Failure(Exit::refused, "--state cannot show the state machine",
                      "inspect it with --break and --gdb");
    if (options.given("data") && !machine)
        throw Failure(Exit::refused, "only the state machine needs --data",
                      "add --actor state_machine");
    if (options.on("values") && !holds_values(part))
        throw Failure(Exit::refused, "election, replicator and storage are recorded without values",
                      "add --actor state_machine or gateway");
    if (options.on("gdb") && !options.given("break"))
        throw Failure(Exit::refused, "--gdb needs --break",
                      "choose where to stop: --break 'term=7'");
    if (options.on("verbose") && session.output.format == Format::json)
        throw Failure(Exit::refused, "--verbose prints text", "omit -o json");
}

Exit run_replay(Session& session) {
    using enum recording::Part;
    const std::string& path = session.options.words[0];
    const recording::Part part = part_wanted(session.options);
    refuse_conflicts(session, part);
    const Recordings all = recordings_in(session, path);
    const node::Whose first = all.begin()->first, whose{first.node, part};
    if (all.rbegin()->first.node != first.node)
        throw Failure(Exit::refused, "only one node can be replayed at a time",
                      fmt::format("choose one: --node {}", first.node.value));
    if (all.contains(whose) && !session.options.given("data"))
        return replay_steps(session, whose, all.at(whose));
    if (part == state_machine && first.part == raft)
        return replay_log(session, first.node, all.at(first));
    throw Failure(
        Exit::refused, fmt::format("{} is not recorded in {}", whose_text(whose), path),
        part == gateway
            ? "the gateway's recording contains keys and values, so it stays in the node's data "
              "directory: dump-gateway.rbt after SIGUSR1, and crash-gateway.rbt after a crash"
        : first.part == gateway
            ? "add --actor gateway, or use the file without -gateway in its name"
            : "raftbus trace check " + path + " lists the file's recordings");
}

}  // namespace

Verb replay_verb() {
    return {
        .name = "replay",
        .group = "Inspection",
        .synopsis = "FILE",
        .summary = "replay a node's actors from a recording",
        .details =
            "Feeds the recorded messages, timers, clock readings and random numbers to the real "
            "actors, and compares their output with the recording byte for byte. Exits with 1 at "
            "the first difference or failed assertion.\n"
            "Nodes record their recent activity by default. raftbus trace last -w FILE fetches the "
            "recordings of election, replicator and storage. A node also writes them to its data "
            "directory: to crash.rbt when it crashes, and to dump.rbt on SIGUSR1. The gateway's "
            "recording contains keys and values, so it is written only to crash-gateway.rbt and "
            "dump-gateway.rbt in that directory. The state machine is replayed from a copy of the "
            "node's checkpoint and log, and its digests are compared. Files from --record-values "
            "and raftbus sim -w contain every turn of all five actors (docs/operations/replay.md).",
        .options =
            {{.name = "node", .value = "N", .help = "node to replay, if the file contains several"},
             {.name = "actor",
              .value = "ACTOR",
              .help = "actor to replay (default: election and replicator)",
              .choices = "election|replicator|storage|state_machine|gateway"},
             {.name = "data",
              .value = "DIR",
              .help = "data directory with the state machine's checkpoint and log (default: "
                      "the directory of FILE)"},
             {.name = "values",
              .help = "also show message bodies and the results of disk operations"},
             {.name = "until",
              .value = "TIME",
              .help = "stop after this time of day, such as 14:02:11.048"},
             {.name = "break",
              .value = "WORDS",
              .help = "stop before the first turn whose line contains all these words; * is "
                      "a wildcard"},
             {.name = "gdb",
              .help = "start gdb, stopped in the handler of the turn that --break selects"},
             {.name = "state", .help = "print the actors' final state as JSON"},
             {.name = "verbose", .help = "print each turn and the actor's actions", .letter = 'v'},
             kTextOrJson},
        .examples = {{{"raftbus replay data/crash.rbt", "reproduce a crash"},
                      {"raftbus replay data/dump.rbt --actor state_machine",
                       "find where the state diverged"},
                      {"raftbus replay f.rbt --node 2 --break 'Lead term=7' --gdb",
                       "debug the turn in which the node becomes leader"}}},
        .words_min = 1,
        .words_max = 1,
        .speaks_to_cluster = false,
        .in_shell = false,
        .run = run_replay};
}

}  // namespace raftbus::cli
