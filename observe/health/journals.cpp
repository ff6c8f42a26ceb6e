// SPDX-License-Identifier: MPL-2.0
#include "observe/health/journals.hpp"

#include <algorithm>

#include "base/program/display.hpp"
#include "messages/protocol/field.hpp"
#include "messages/text.hpp"

namespace raftbus::observe {
namespace {

bool is_such(const Clue& clue, NodeId node, Journals::Kinds kinds, const Journals::Test& test) {
    return (!node || clue.node == node) && std::ranges::contains(kinds, clue.kind) &&
           (!test || test(clue));
}

Duration time_in(const Value& microseconds) {
    return Duration(std::min(microseconds.number(), kIndexEnd));
}

// Returns nullopt if the entry's kind is of a newer release.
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

}  // namespace

void Journals::add(NodeId node, const Value& journal, Moment came) {
    witnesses.insert(node);
    read_at = std::max(read_at, came);
    for (const Value& entry : journal.list())
        if (auto clue = clue_from(node, entry, came)) clues.push_back(*std::move(clue));
    std::ranges::stable_sort(clues, {}, &Clue::at);
}

const Clue* Journals::last(NodeId node, Kinds kinds, Moment until, const Test& test) const {
    for (auto clue = clues.rbegin(); clue != clues.rend(); ++clue)
        if (clue->at <= until && is_such(*clue, node, kinds, test)) return &*clue;
    return nullptr;
}

const Clue* Journals::first(NodeId node, Kinds kinds, Moment from, const Test& test) const {
    for (const Clue& clue : clues)
        if (clue.at >= from && is_such(clue, node, kinds, test)) return &clue;
    return nullptr;
}

bool Journals::witnessed(NodeId node, Moment at) const {
    return last(node, {Incident::started}, at) != nullptr;
}

bool Journals::disconnected(NodeId node, Moment from, Moment to) const {
    const auto of_it = [&](const Clue& clue) { return clue.other == node; };
    const Clue* back = first({}, {Incident::peer_up}, from, of_it);
    return (!back || back->at >= to) && std::ranges::any_of(witnesses, [&](NodeId peer) {
               const Clue* link = last(peer, {Incident::peer_up, Incident::peer_lost}, from, of_it);
               return peer != node && witnessed(peer, from) &&
                      (!link || link->kind == Incident::peer_lost);
           });
}

}  // namespace raftbus::observe
