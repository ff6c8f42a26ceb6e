// SPDX-License-Identifier: MPL-2.0
#include "observe/health/look.hpp"

#include <ranges>
#include <set>

#include "base/check.hpp"
#include "base/os/clock.hpp"
#include "base/program/interrupt.hpp"
#include "clients/cpp/core/endpoints.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::observe {

const Value& NodeLook::operator[](Field field) const {
    static const Value none;
    return status ? (*status)[field] : none;
}

Value NodeLook::role() const {
    return status ? (*status)[Field::role] : Value(connected ? "connected" : "down");
}

Counters NodeLook::since(const NodeLook* before) const {
    const bool is_known =
        before && before->figures.live && figures.live &&
        (*before)[Field::uptime_ms].number() <= (*this)[Field::uptime_ms].number();
    return is_known ? growth_between(before->figures.counters, figures.counters) : Counters();
}

void NodeLook::set_vitals(NodeAnswer answer) {
    vitals = std::move(answer);
    figures = node::decode_figures(vitals.value["figures"].text());
    if (figures.empty() && vitals.error.empty()) vitals.error = "it runs another release";
}

const NodeLook* Look::find(std::uint64_t node) const {
    const auto found = std::ranges::find(nodes, node, &blocking::NodeView::node);
    return found != nodes.end() && found->status ? &*found : nullptr;
}

const NodeLook* Look::leader() const {
    const NodeLook* leader = nullptr;
    for (const NodeLook& node : nodes)
        if (node[Field::role].text() == "leader" &&
            (!leader || (*leader)[Field::term].number() < node[Field::term].number()))
            leader = &node;
    return leader;
}

std::uint64_t Look::term() const {
    std::uint64_t term = 0;
    for (const NodeLook& node : nodes) term = std::max(term, node[Field::term].number());
    return term;
}

void Looks::add(Look look) {
    push_back(std::move(look));
    while (size() > 3 && back().at - front().at > std::chrono::seconds(10)) pop_front();
}

const Look* Looks::before(Duration least) const {
    for (auto look = rbegin(); look != rend(); ++look)
        if (back().at - look->at >= least) return &*look;
    return nullptr;
}

std::optional<Looks::SplitPeriod> Looks::split(Duration least) const {
    const Look* middle = before(least / 2);
    const Look* first = middle ? before(back().at - middle->at + least / 2) : nullptr;
    return first ? std::optional(SplitPeriod{*first, *middle}) : std::nullopt;
}

const Looks& Looker::look(Duration patience) {
    Look look{.at = steady_now().time_since_epoch()};
    std::set<std::string> endpoints(like_.endpoints().begin(), like_.endpoints().end());
    for (blocking::NodeView& member : members_) {
        if (!member.kind.empty() && known_.contains(member.node))
            endpoints.insert(known_[member.node].client);
        member.status.reset();
        member.reason = "no answer";
        member.refused = false;
        member.connected = false;
    }
    try {
        blocking::Client client(std::ranges::to<std::vector>(endpoints), patience, like_.key(),
                                like_.context());
        members_ = blocking::survey_again(client, patience, cluster_);
    } catch (const std::exception& failure) {  // also of libzmq, when files run out
        throw_if_interrupted();
        look.trouble = failure.what();
    }
    return complete(std::move(look), patience);
}

const Looks& Looker::look_at(std::vector<blocking::NodeView> members, Duration patience) {
    members_ = std::move(members);
    return complete({.at = steady_now().time_since_epoch()}, patience);
}

const Looks& Looker::recall(Duration patience) {
    // Journals are large, so a view that polls quickly does not read them for every look.
    constexpr Duration kFresh = std::chrono::milliseconds(1'500);
    CHECK(!looks_.empty());
    if (steady_now() < looks_.journals.read_at + kFresh) return looks_;
    std::vector<blocking::NodeView> traced;
    for (const NodeLook& node : looks_.back().nodes)
        if (!node.figures.empty()) traced.push_back(static_cast<const blocking::NodeView&>(node));
    looks_.journals = {.read_at = steady_now(), .hides_keys = looks_.journals.hides_keys};
    if (traced.empty()) return looks_;
    try {
        for (const auto& [node, answer] : ask_nodes(like_, traced, {{"ask", "journal"}}, patience))
            if (answer.error.empty())
                looks_.journals.add(NodeId(NodeId::rep(node)), answer.value, answer.came);
    } catch (const std::exception&) {  // The diagnosis lists the missing journals.
        throw_if_interrupted();
    }
    looks_.journals.stale_locks = stale_lock_check_.confirm(like_, looks_.back(), patience);
    return looks_;
}

// Adds the members and their metrics to the look, and stores the look.
const Looks& Looker::complete(Look look, Duration patience) {
    std::map<std::uint64_t, NodeAnswer> answers;
    try {
        if (look.trouble.empty()) answers = ask_nodes(like_, members_, question(), patience);
    } catch (const std::exception& failure) {
        throw_if_interrupted();
        look.trouble = failure.what();
    }
    for (const blocking::NodeView& member : members_) {
        const NodeAnswer& vitals =
            answers.try_emplace(member.node, NodeAnswer{.error = look.trouble}).first->second;
        look.nodes.push_back({member});
        look.nodes.back().set_vitals(vitals);
    }
    ask_the_silent(look, patience / 4);
    looks_.add(std::move(look));
    return looks_;
}

// A node that has all the clients it can take is not dead.
void Looker::ask_the_silent(Look& look, Duration patience) try {
    for (const NodeLook& node : look.nodes) {
        if (node.status) known_[node.node] = static_cast<const blocking::NodeView&>(node);
        for (const Value& member : node[Field::members].list())
            if (const std::string client = reachable(member[Field::client].text(), node.client);
                is_connectable(client))
                known_.try_emplace(
                    member[Field::node].number(),
                    blocking::NodeView{
                        .node = member[Field::node].number(), .client = client, .status = member});
    }
    std::vector<blocking::NodeView> silent;
    for (const NodeLook& node : look.nodes)
        if (!node.status && known_.contains(node.node)) silent.push_back(known_[node.node]);
    if (silent.empty()) return;
    auto answers = ask_nodes(like_, silent, question(), patience);
    for (NodeLook& node : look.nodes) {
        const NodeAnswer& vitals = answers[node.node];
        const Value& status = vitals.value["status"];
        if (status.empty()) continue;
        if (const std::string_view cluster = status[Field::cluster].text();
            !cluster.empty() && !cluster_.empty() && cluster != cluster_) {
            node.reason = "a node of another cluster has its address";
            continue;
        }
        node.status = status;
        node.set_vitals(vitals);
    }
} catch (const std::exception&) {  // they stay silent
    throw_if_interrupted();
}

}  // namespace raftbus::observe
