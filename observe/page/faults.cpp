// SPDX-License-Identifier: MPL-2.0
#include "observe/page/faults.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>

#include "base/duration.hpp"
#include "base/os/clock.hpp"
#include "base/program/options.hpp"
#include "clients/cpp/core/endpoints.hpp"

namespace raftbus::observe::page {

using namespace std::chrono_literals;

namespace {

// The number of bits in a node's mask of peers.
constexpr std::uint64_t kCutNodesEnd = 64;
// A survey waits for a paused node, so the pause leaves time for the commands.
constexpr Duration kSurveyPause = 1s;
// Where nodes can be paused, a survey must not wait long for them.
constexpr Duration kPatienceWithPauses = 2s;

}  // namespace

Faults::Faults(const blocking::Client& like, Control control)
    : like_(like.endpoints(), like.timeout(), like.key()),
      control_(std::move(control)),
      patience_(control_ ? kPatienceWithPauses : like.timeout()) {
    survey_members();
}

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
    if (!control_ && command != "cut" && command != "slow-disk" && command != "heal")
        refuse("the fault", line, "needs control of the node's process",
               "use launch/cluster.sh or raftbus demo");
    survey_members();
    if (command == "heal") return heal();
    if (command == "cut") return cut(words[1]);
    for (const std::uint64_t node : members_named(words[1])) {
        if (command != "slow-disk") {
            control(command, node);
            continue;
        }
        const auto delay = duration_from(words[2], 1ms);
        if (!delay || *delay > 10s)
            refuse(command, words[2], "is not a duration of at most 10s",
                   "use a duration such as 300ms");
        Injected faults = injected_[node];
        faults.sync_delay = *delay;
        tell(node, faults);
    }
}

std::vector<std::string> Faults::active() {
    const std::scoped_lock lock(mutex_);
    if (steady_now() >= surveyed_ + kSurveyPause) survey_members();
    std::vector<std::string> sentences;
    for (const auto& [node, faults] : injected_) {
        if (!faults.process.empty())
            sentences.push_back(fmt::format("n{} was {}.", node, faults.process));
        if (members_.at(node).refused) continue;  // The other faults have ended with its process.
        std::vector<std::uint64_t> unheard;
        for (const std::uint64_t peer : std::views::keys(members_))
            if (peer < kCutNodesEnd && (faults.deaf_to >> peer & 1) != 0) unheard.push_back(peer);
        if (!unheard.empty())
            sentences.push_back(
                fmt::format("n{} is cut off from n{}.", node, fmt::join(unheard, ", n")));
        if (faults.sync_delay.count() > 0)
            sentences.push_back(fmt::format("Each disk sync of n{} takes {} ms longer.", node,
                                            milliseconds_of(faults.sync_delay)));
    }
    return sentences;
}

// If no node answers, the known members stay, so that they can be started again.
void Faults::survey_members() {
    std::set<std::string> endpoints(like_.endpoints().begin(), like_.endpoints().end());
    for (blocking::NodeView& member : std::views::values(members_)) {
        if (is_connectable(member.client)) endpoints.insert(member.client);
        member.status.reset();
        member.reason = "no answer";
    }
    try {
        blocking::Client client(std::ranges::to<std::vector>(endpoints), like_.timeout(),
                                like_.key());
        const std::vector<blocking::NodeView> nodes = blocking::survey(client, patience_);
        members_.clear();
        for (const blocking::NodeView& node : nodes)
            if (!node.kind.empty()) members_[node.node] = node;
    } catch (const Failure& failure) {
        if (members_.empty() || !failure.transient()) throw;
    }
    std::erase_if(injected_, [&](const auto& entry) { return !members_.contains(entry.first); });
    read_reports();
    surveyed_ = steady_now();
}

// Another program, such as the launcher, can inject faults, and start, resume or restart a node.
void Faults::read_reports() {
    for (const auto& [node, member] : members_)
        if (member.status) injected_[node].process = {};
    try {
        const auto members = std::ranges::to<std::vector>(std::views::values(members_));
        for (const auto& [node, report] :
             ask_nodes(like_, members, {{"ask", "injected"}}, patience_))
            if (report.error.empty())
                injected_[node] = {.process = {},
                                   .deaf_to = report.value["deaf_to"].number(),
                                   .sync_delay = Duration(report.value["sync_us"].number())};
    } catch (const Failure&) {
        // Ignored: a credential that may not trace can still control the processes.
    }
}

std::set<std::uint64_t> Faults::members_named(std::string_view list) const {
    std::set<std::uint64_t> named;
    for (const blocking::NodeView& node :
         nodes_named(std::ranges::to<std::vector>(std::views::values(members_)), list, "node"))
        named.insert(node.node);
    return named;
}

void Faults::control(const std::string& action, std::uint64_t node) {
    control_(action, node);
    Injected& faults = injected_[node];
    faults.process = action == "kill" ? "killed" : action == "pause" ? "paused" : "";
    if (!faults.process.empty() || (faults.deaf_to == 0 && faults.sync_delay.count() == 0)) return;
    const Injected remembered = faults;
    survey_members();
    tell(node, remembered);
}

void Faults::cut(std::string_view groups) {
    if (!members_.empty() && members_.rbegin()->first >= kCutNodesEnd)
        throw Failure(Exit::refused,
                      fmt::format("a cut requires all node IDs to be below {}", kCutNodesEnd));
    std::map<std::uint64_t, std::string> group_of;  // those that are not named form one more
    for (const std::string& group : split(groups, '|'))
        for (const std::uint64_t node : members_named(group))
            if (!group_of.emplace(node, group).second)
                refuse("cut", groups, fmt::format("names n{} twice", node),
                       "name each node once, as in 1|2,3");
    if (group_of.size() == members_.size() &&
        std::ranges::to<std::set>(std::views::values(group_of)).size() == 1)
        refuse("cut", groups, "leaves all nodes in one group",
               "name only the nodes to cut off from the others");
    for (const auto& [node, member] : members_) {
        Injected faults = injected_[node];
        for (const std::uint64_t peer : std::views::keys(members_))
            if (group_of[node] != group_of[peer]) faults.deaf_to |= 1ULL << peer;
        if (!member.status && (member.refused || !faults.process.empty()))
            injected_[node] = faults;  // The node is told when it runs again.
        else
            tell(node, faults);
    }
}

// A node that cannot be healed does not keep the others from being healed.
void Faults::heal() {
    std::vector<std::string> failures;
    const auto for_each_member = [&](const std::function<void(std::uint64_t)>& step) {
        for (const std::uint64_t node : std::views::keys(members_)) {
            try {
                step(node);
            } catch (const Failure& failure) {
                failures.emplace_back(failure.what());
            }
        }
    };
    if (control_) {
        for_each_member([&](std::uint64_t node) {
            try {
                control_("resume", node);
            } catch (const Failure&) {  // it does not run
                control_("start", node);
            }
            injected_[node].process = {};
        });
        survey_members();
    }
    for_each_member([&](std::uint64_t node) {
        if (members_.at(node).refused)
            injected_[node] = {};  // A node that is down has no faults.
        else
            tell(node, {});
    });
    if (!failures.empty()) throw Failure(Exit::refused, fmt::to_string(fmt::join(failures, "; ")));
}

void Faults::tell(std::uint64_t node, const Injected& faults) {
    const auto member = members_.find(node);
    if (member == members_.end()) return;  // The node was removed meanwhile.
    const Value::Map question{
        {"ask", "faults"}, {"deaf_to", faults.deaf_to}, {"sync_us", faults.sync_delay.count()}};
    const std::string error =
        ask_nodes(like_, {member->second}, question, like_.timeout())[node].error;
    if (!error.empty())
        throw Failure(Exit::refused, fmt::format("cannot set the faults of n{}: {}", node, error));
    injected_[node] = faults;
}

}  // namespace raftbus::observe::page
