// SPDX-License-Identifier: MPL-2.0
#include "observe/why/evidence.hpp"

#include <algorithm>
#include <cstdlib>

#include "base/program/display.hpp"
#include "messages/protocol/errors.hpp"
#include "messages/protocol/field.hpp"
#include "messages/text.hpp"

namespace raftbus::observe {
namespace {

bool is_such(const Clue& clue, NodeId node, Evidence::Kinds kinds, const Evidence::Test& test) {
    return (!node || clue.node == node) && std::ranges::contains(kinds, clue.kind) &&
           (!test || test(clue));
}

Duration time_in(const Value& microseconds) {
    return Duration(std::min(microseconds.number(), kIndexEnd));
}

}  // namespace

std::optional<Clue> clue_from(NodeId node, const Value& entry, Moment came) {
    const auto* kind = std::ranges::find(kIncidentNames, entry[Field::kind].text());
    if (kind == std::end(kIncidentNames)) return std::nullopt;
    Clue clue{{Incident::Kind(kind - kIncidentNames), Term(entry[Field::term].number()),
               NodeId(NodeId::rep(entry["other"].number())), time_in(entry["took_us"]),
               request_from_text(entry[Field::request].text()).value_or(RequestId()),
               escaped(entry["code"].text())},
              node,
              came - time_in(entry["ago_us"]),
              escaped(entry["text"].text())};
    const auto* reason = std::ranges::find(kIncidentReasonNames, entry[Field::reason].text());
    if (reason != std::end(kIncidentReasonNames))
        clue.reason = Incident::Reason(reason - kIncidentReasonNames);
    clue.keys = with_readable_utf8(with_control_escapes(entry[Field::keys].text()));
    clue.sender = with_control_escapes(entry["sender"].text());
    for (const Value& voter : entry["voters"].list())
        clue.voters.emplace_back(NodeId::rep(voter.number()));
    return clue;
}

void Evidence::add(NodeId node, const Value& journal, Moment came) {
    witnesses.insert(node);
    for (const Value& entry : journal.list())
        if (auto clue = clue_from(node, entry, came)) clues.push_back(*std::move(clue));
    std::ranges::stable_sort(clues, {}, &Clue::at);
}

const Clue* Evidence::last(NodeId node, Kinds kinds, Moment until, const Test& test) const {
    for (auto clue = clues.rbegin(); clue != clues.rend(); ++clue)
        if (clue->at <= until && is_such(*clue, node, kinds, test)) return &*clue;
    return nullptr;
}

const Clue* Evidence::first(NodeId node, Kinds kinds, Moment from, const Test& test) const {
    for (const Clue& clue : clues)
        if (clue.at >= from && is_such(clue, node, kinds, test)) return &clue;
    return nullptr;
}

bool Evidence::witnessed(NodeId node, Moment at) const {
    return last(node, {Incident::started}, at) != nullptr;
}

bool Evidence::disconnected(NodeId node, Moment from, Moment to) const {
    const auto of_it = [&](const Clue& clue) { return clue.other == node; };
    const Clue* back = first({}, {Incident::peer_up}, from, of_it);
    return (!back || back->at >= to) && std::ranges::any_of(witnesses, [&](NodeId peer) {
               const Clue* link = last(peer, {Incident::peer_up, Incident::peer_lost}, from, of_it);
               return peer != node && witnessed(peer, from) &&
                      (!link || link->kind == Incident::peer_lost);
           });
}

const NodeLook* Evidence::look_of(NodeId node) const {
    const auto found = std::ranges::find(now.nodes, node, id_of);
    return found == now.nodes.end() ? nullptr : &*found;
}

NodeId Evidence::leader() const {
    return now.leader() ? id_of(*now.leader()) : NodeId();
}

std::vector<NodeId> Evidence::voters() const {
    std::vector<NodeId> voters;
    for (const NodeLook& node : now.nodes)
        if (node.kind == "voter") voters.push_back(id_of(node));
    return voters;
}

}  // namespace raftbus::observe
