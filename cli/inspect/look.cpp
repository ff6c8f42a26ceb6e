// SPDX-License-Identifier: MPL-2.0
#include "cli/inspect/look.hpp"

#include <set>

#include "client/interrupt.hpp"
#include "process/clock.hpp"

namespace raftbus::cli {

const Value& NodeLook::operator[](std::string_view field) const {
    static const Value none;
    return status ? (*status)[field] : none;
}

Figures NodeLook::since(const NodeLook* before) const {
    Figures growth;
    if (before && before->figures.sum("live") > 0 && figures.sum("live") > 0 &&
        (*before)["uptime_ms"].number() <= (*this)["uptime_ms"].number())
        growth.add_growth(before->figures, figures);
    return growth;
}

const NodeLook* Look::find(std::uint64_t node) const {
    const auto found = std::ranges::find(nodes, node, &NodeView::node);
    return found != nodes.end() && found->status ? &*found : nullptr;
}

const NodeLook* Look::leader() const {
    const NodeLook* leader = nullptr;
    for (const NodeLook& node : nodes)
        if (node["role"].text() == "leader" &&
            (!leader || (*leader)["term"].number() < node["term"].number()))
            leader = &node;
    return leader;
}

std::uint64_t Look::term() const {
    std::uint64_t term = 0;
    for (const NodeLook& node : nodes) term = std::max(term, node["term"].number());
    return term;
}

void Looks::add(Look look) {
    push_back(std::move(look));
    while (size() > 2 && back().at - front().at > std::chrono::seconds(10)) pop_front();
}

const Look* Looks::before(Duration least) const {
    for (auto look = rbegin(); look != rend(); ++look)
        if (back().at - look->at >= least) return &*look;
    return nullptr;
}

const Looks& Looker::look(Duration patience) {
    Look look{.at = steady_now().time_since_epoch()};
    std::set<std::string> endpoints(given_.begin(), given_.end());
    for (NodeView& member : members_) {
        if (member.status) answered_at_[member.node] = member.client;
        if (!member.kind.empty() && answered_at_.contains(member.node))
            endpoints.insert(answered_at_[member.node]);
        member.status.reset();
        member.reason = "no answer";
    }
    std::map<std::uint64_t, NodeAnswer> answers;
    try {
        Client client({endpoints.begin(), endpoints.end()}, patience, key_);
        members_ = survey(client, patience);
        answers = ask_nodes(key_, members_, {{"ask", "vitals"}}, patience);
    } catch (const std::exception& failure) {  // also of libzmq, when files run out
        throw_if_interrupted();
        look.trouble = failure.what();
    }
    for (const NodeView& member : members_) {
        const NodeAnswer& vitals =
            answers.try_emplace(member.node, NodeAnswer{.error = look.trouble}).first->second;
        look.nodes.push_back({member, Figures(vitals.value["metrics"].text()), vitals});
    }
    looks_.add(std::move(look));
    return looks_;
}

}  // namespace raftbus::cli
