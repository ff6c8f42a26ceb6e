// SPDX-License-Identifier: MPL-2.0
#include "observe/trace/stall.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>

#include "messages/text.hpp"

namespace raftbus::observe {
namespace {

using NodeNames = std::set<std::string>;

// Returns the nodes that have sent, or that were sent, such a message before the path's end.
NodeNames nodes_of_hops(const TracePath& path, std::string_view type, NodeId Hop::* end) {
    NodeNames nodes;
    for (const Hop& hop : path.hops)
        if (!hop.mark && hop.type == type && hop.at_us <= path.total_us)
            nodes.insert(to_text(hop.*end));
    return nodes;
}

// Returns `phrase` with the nodes that have not answered; an empty text if all have.
std::string unanswered_text(const TracePath& path, std::string_view question,
                            std::string_view answer, std::string_view phrase) {
    NodeNames nodes = nodes_of_hops(path, question, &Hop::node);
    for (const std::string& node : nodes_of_hops(path, answer, &Hop::from)) nodes.erase(node);
    return nodes.empty() ? "" : fmt::format("; {} {}", phrase, fmt::join(nodes, ", "));
}

std::string awaited_commit(const TracePath& path) {
    const NodeNames stored = nodes_of_hops(path, Appended::kName, &Hop::node);
    return (stored.empty()
                ? "a quorum: no node has stored the entry"
                : fmt::format("a quorum: only {} stored the entry", fmt::join(stored, ", "))) +
           unanswered_text(path, Append::kName, Appended::kName, "the disk sync has not ended on") +
           unanswered_text(path, AppendEntries::kName, AppendEntriesReply::kName,
                           "no reply came from");
}

}  // namespace

std::string awaited_by(const TracePath& path) {
    CHECK(!path.hops.empty());
    const auto has = [&](std::string_view type) {
        return !nodes_of_hops(path, type, &Hop::node).empty();
    };
    const Hop *asked = nullptr, *last = nullptr;
    NodeId origin = path.hops.front().node;
    for (const Hop& hop : path.hops) {
        if (hop.at_us > path.total_us) break;
        if (hop.mark) origin = hop.node;
        if (!hop.mark) last = &hop;
        if (hop.type == Propose::kName || hop.type == ReadIndex::kName) asked = &hop;
    }
    if (has(Apply::kName) || has(ReadState::kName))
        return fmt::format("{} to apply the committed entries", to_text(origin));
    if (has(Append::kName)) return awaited_commit(path);
    if (last == nullptr || last->type.ends_with("Refused"))
        return fmt::format(
            "a leader that accepts the request from {}; raftbus trace why leader shows the state "
            "of the election",
            to_text(origin));
    if (asked != nullptr && !asked->handled)
        return fmt::format("the leader {}, which shows no sign of the {}", to_text(asked->node),
                           asked->type);
    if (asked != nullptr && asked->type == ReadIndex::kName)
        return fmt::format("a quorum to confirm that {} is the leader", to_text(asked->node)) +
               unanswered_text(path, Heartbeat::kName, HeartbeatReply::kName, "no reply came from");
    return fmt::format("{} to act on the {}", to_text(Address{last->node, last->actor}),
                       last->type);
}

}  // namespace raftbus::observe
