// SPDX-License-Identifier: MPL-2.0
#include "cli/observe/recordings.hpp"

#include <fmt/format.h>

#include "base/program/display.hpp"
#include "base/program/ids.hpp"
#include "cli/runner.hpp"
#include "messages/protocol/value_codec.hpp"
#include "messages/text.hpp"
#include "observe/health/questions.hpp"
#include "observe/trace/draw.hpp"

namespace raftbus::cli {

using recording::Replay;
using recording::ReplayFault;

Recordings recordings_in(const Session& session, const std::string& path) {
    node::TraceReader file(path);
    Recordings all{file.recordings()};
    all.whole = !file.broke_off();
    for (const auto& [whose, recording] : all) {
        if (!recording.damaged) continue;
        session.output.note(fmt::format("the recording of {} is cut short by a checksum mismatch",
                                        whose_text(whose)));
        all.whole = false;
    }
    if (file.broke_off()) session.output.note(path + " is truncated; the rest cannot be read");
    if (all.empty())
        throw Failure(Exit::refused, path + " has no recording",
                      "create a file with recordings: raftbus trace last -w FILE");
    if (!session.options.given("node")) return all;
    Recordings named{{}, all.whole};
    for (const std::string& name : split_list(session.options.text("node"))) {
        const auto is_named = [&](const auto& one) {
            return one.first.node.value == observe::node_from(name);
        };
        if (std::ranges::none_of(all, is_named))
            refuse("--node", name, "has no recording in " + path,
                   "raftbus trace check " + path + " lists the file's recordings");
        std::ranges::copy_if(all, std::inserter(named, named.end()), is_named);
    }
    if (named.empty())
        refuse("--node", session.options.text("node"), "contains no node ID",
               "use an ID such as 2");
    return named;
}

Recordings recordings_of_nodes(const Session& session) {
    blocking::Client& client = *session.client;
    std::vector<blocking::NodeView> nodes =
        blocking::survey(client, std::min<Duration>(client.timeout(), std::chrono::seconds(2)));
    if (session.options.given("node"))
        nodes = observe::nodes_named(nodes, session.options.text("node"), "--node");
    Recordings all;
    for (const auto& [node, answer] :
         observe::ask_nodes(client, nodes, {{"ask", "recording"}}, 2 * client.timeout())) {
        all.whole = all.whole && answer.error.empty();
        if (!answer.error.empty())
            session.output.note(fmt::format("n{}: no recording: {}", node, answer.error));
        for (const auto& [field, part] : {std::pair("steps", recording::Part::raft),
                                          std::pair("storage", recording::Part::storage)})
            if (const Value& steps = answer.value[field]; !steps.empty())
                all[{NodeId(NodeId::rep(node)), part}] = {escaped(answer.value["build"].text()),
                                                          std::string(steps.text())};
    }
    return all;
}

std::string turn_line(NodeId node, const recording::Played& replay) {
    return fmt::format("{} {} turn={} {}", observe::time_of_day(replay.wall_time()),
                       to_text(Address{node, replay.last_turn().actor}), replay.turns(),
                       escaped(recording::to_text(replay.last_turn())));
}

Failure replay_failure(node::Whose whose, const node::Recording& recording,
                       const recording::Played& replay, const ReplayFault& fault,
                       const std::string& path) {
    std::string what, next;
    for (const std::string& line : split(fault.what, '\n')) what += "\n  " + escaped(line);
    if (recording.build != build_id())
        next = fmt::format("it was recorded by build {}, but this is build {}", recording.build,
                           build_id());
    if (fault.kind == ReplayFault::unreadable || replay.turns() == 0)
        return {Exit::refused,
                fmt::format("the recording of {} cannot be read:{}", whose_text(whose), what),
                next};
    next += next.empty() ? "" : "; ";
    next += path.empty()
                ? "save the recording now, before it is overwritten: raftbus trace last -w FILE"
                : fmt::format(
                      "to stop there: raftbus replay {} --node {} --actor {} --break turn={} --gdb",
                      path, whose.node.value, to_string(replay.last_turn().actor), replay.turns());
    const std::string_view verdict =
        fault.kind == ReplayFault::differs   ? "behaves differently from the recording"
        : fault.kind == ReplayFault::crashes ? "fails a check"
                                             : "violates the reference model of Raft";
    return {Exit::answered_no,
            fmt::format("{} {}:\n  {}{}", whose_text(whose), verdict, turn_line(whose.node, replay),
                        what),
            next};
}

std::string whose_text(node::Whose whose) {
    if (whose.part == recording::Part::raft) return to_text(whose.node);
    return fmt::format("{}.{}", to_text(whose.node), name_of_part(whose.part));
}

recording::Part part_wanted(const Options& options) {
    for (const recording::Part part : recording::kParts)
        if (options.text("actor") == name_of_part(part)) return part;
    return recording::Part::raft;
}

Value replayed_state(const Replay& replay, std::string_view actor) {
    Value::Map state;
    for (const auto& [name, description] : replay.described()) {
        if (!actor.empty() && actor != to_string(name)) continue;
        const Result<Value> members = unpack(replay.members_of(name));
        state.emplace_back(to_string(name), members ? *members : Value(members.error().message));
    }
    return state;
}

void trace_check(Session& session) {
    const std::string path = session.options.word(1);
    const auto all = path.empty() ? recordings_of_nodes(session) : recordings_in(session, path);
    if (all.empty()) throw Failure(Exit::unreachable, "no node returned a recording");
    for (const auto& [whose, recording] : all) {
        Replay replay(true, {}, session.runner.machine());
        if (const auto fault = replay.play(recording.steps, Replay::End::anywhere))
            throw replay_failure(whose, recording, replay, *fault, path);
        std::string text =
            fmt::format("{}: {} turns replay exactly", whose_text(whose), grouped(replay.turns()));
        if (whose.part == recording::Part::raft)
            text +=
                fmt::format("; the {} that could be checked conform to the reference model of Raft",
                            grouped(replay.judged()));
        print_record(session.output,
                     {{"node", std::uint64_t{whose.node.value}},
                      {"part", name_of_part(whose.part)},
                      {"turns", replay.turns()},
                      {"judged", replay.judged()}},
                     text);
    }
    if (!all.whole)
        throw Failure(Exit::unreachable, "some nodes could not be checked",
                      "use --node to select nodes");
}

}  // namespace raftbus::cli
