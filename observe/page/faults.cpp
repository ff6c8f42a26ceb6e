// SPDX-License-Identifier: MPL-2.0
#include "observe/page/faults.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/program/options.hpp"

namespace raftbus::observe::page {

using namespace std::chrono_literals;

Faults::Faults(const blocking::Client& like, Control control)
    : client_(like.endpoints(), like.timeout(), like.key()),
      control_(std::move(control)),
      nodes_(blocking::survey(client_, like.timeout())) {}

bool Faults::knows(std::string_view command) {
    constexpr std::string_view kNames[] = {"kill", "start",     "pause", "resume",
                                           "cut",  "slow-disk", "heal"};
    return std::ranges::contains(kNames, command);
}

void Faults::cause(std::string_view line) {
    const std::scoped_lock lock(mutex_);
    std::vector<std::string> words = split(line, ' ');
    const std::string command = words.empty() ? "" : words[0];
    for (; command == "cut" && words.size() > 2; words.erase(words.begin() + 2))
        words[1] += "," + words[2];
    if (command == "slow-disk" && words.size() == 2) words.emplace_back("300ms");
    if (!knows(command) || words.size() != (command == "heal"        ? 1U
                                            : command == "slow-disk" ? 3U
                                                                     : 2U))
        refuse("the fault", line, "is not valid",
               "use kill 2, cut 1|2,3, slow-disk 3 300ms, or heal");
    if (command == "heal") return heal();
    if (command == "cut") return cut(words[1]);
    for (const blocking::NodeView& node : nodes_named(nodes_, words[1], command)) {
        if (command == "slow-disk") {
            const auto delay = duration_from(words[2], 1ms);
            if (!delay || *delay > 10s)
                refuse(command, words[2], "is not a duration of at most 10s",
                       "use a duration such as 300ms");
            tell(node, {{"sync_us", delay->count()}});
            continue;
        }
        control_(command, node.node);
        if ((command == "start" || command == "resume") && deaf_to_.contains(node.node))
            tell(node, {{"deaf_to", deaf_to_[node.node]}});
    }
}

void Faults::cut(std::string_view groups) {
    std::map<std::uint64_t, std::string> group_of;  // those that are not named form one more
    for (const std::string& group : split(groups, '|'))
        for (const blocking::NodeView& node : nodes_named(nodes_, group, "cut"))
            group_of[node.node] = group;
    for (const blocking::NodeView& node : nodes_)
        for (const blocking::NodeView& peer : nodes_)
            if (peer.node < 64 && group_of[node.node] != group_of[peer.node])
                deaf_to_[node.node] |= 1ULL << peer.node;
    for (const blocking::NodeView& node : blocking::survey(client_, 2s))
        if (node.status) tell(node, {{"deaf_to", deaf_to_[node.node]}});
}

void Faults::heal() {
    deaf_to_.clear();
    for (const blocking::NodeView& node : nodes_) {
        try {
            control_("resume", node.node);
        } catch (const Failure&) {  // it does not run
            control_("start", node.node);
        }
    }
    for (const blocking::NodeView& node : nodes_) tell(node, {{"deaf_to", 0}, {"sync_us", 0}});
}

void Faults::tell(const blocking::NodeView& node, Value::Map faults) {
    faults.emplace_back("ask", "faults");
    const std::vector<blocking::NodeView> one =
        node.status ? std::vector{node}
                    : nodes_named(blocking::survey(client_, 2s), std::to_string(node.node), "node");
    const std::string error = ask_nodes(client_, one, faults, client_.timeout())[node.node].error;
    if (!error.empty()) throw Failure(Exit::refused, fmt::format("n{}: {}", node.node, error));
}

}  // namespace raftbus::observe::page
