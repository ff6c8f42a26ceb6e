// SPDX-License-Identifier: MPL-2.0
#include "observe/health/questions.hpp"

#include "base/os/clock.hpp"
#include "base/program/display.hpp"
#include "base/program/interrupt.hpp"
#include "base/program/json.hpp"
#include "base/program/options.hpp"
#include "messages/protocol/field.hpp"
#include "observe/trace/source.hpp"

namespace raftbus::observe {
namespace {

struct AnswerPieces {
    std::uint64_t count = 0;
    std::string json;

    NodeAnswer ended_by(const TraceEvent& end, WallTime asked) const {
        if (!end.text.empty()) return {.error = escaped(end.text)};
        const Result<Value> reply = from_json(json);
        if (end.sequence != count + 1 || !reply) return {.error = "part of its reply was lost"};
        const WallTime nearest = std::min(std::max(end.wall, asked), wall_now());
        return {(*reply)["answer"], escaped((*reply)[Field::error].text()),
                Duration(end.wall.value - nearest.value), steady_now()};
    }
};

}  // namespace

std::map<std::uint64_t, NodeAnswer> ask_nodes(const blocking::Client& like,
                                              const std::vector<blocking::NodeView>& nodes,
                                              const Value::Map& question, Duration patience) {
    const WallTime asked = wall_now();
    TraceSource source(like, {.question = to_json(question)});
    std::map<std::uint64_t, NodeAnswer> answers;
    std::map<std::uint64_t, AnswerPieces> awaited;
    for (const blocking::NodeView& view : nodes) {
        answers[view.node].error = view.status ? "it runs without --trace" : view.reason;
        if (view.trace().empty()) continue;
        answers[view.node].error = "no answer on its trace port";
        awaited[view.node] = {};
        source.connect(view.trace());
    }
    for (const Moment end = steady_now() + patience; !awaited.empty() && steady_now() < end;) {
        for (const TraceEvent& event : source.receive(std::chrono::milliseconds(50))) {
            const auto pieces = awaited.find(event.node.value);
            if (pieces == awaited.end()) continue;
            if (event.type == kTraceAnswer) {
                pieces->second.json += event.text;
                ++pieces->second.count;
            } else {
                answers[event.node.value] = pieces->second.ended_by(event, asked);
                awaited.erase(pieces);
            }
        }
        throw_if_interrupted();
    }
    return answers;
}

std::uint64_t node_from(std::string_view name) {
    return number_from(name.substr(name.starts_with('n') ? 1 : 0)).value_or(0);
}

std::vector<blocking::NodeView> nodes_named(const std::vector<blocking::NodeView>& nodes,
                                            std::string_view list, std::string_view where) {
    std::vector<blocking::NodeView> named;
    for (const std::string& name : split_list(list)) {
        const auto found = std::ranges::find(nodes, node_from(name), &blocking::NodeView::node);
        if (found == nodes.end())
            refuse(where, name, "is not a member", "use a node ID from raftbus status");
        named.push_back(*found);
    }
    if (named.empty()) refuse(where, list, "contains no node ID", "use IDs such as 2 or 1,3");
    return named;
}

}  // namespace raftbus::observe
