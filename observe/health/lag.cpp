// SPDX-License-Identifier: MPL-2.0
#include "observe/health/lag.hpp"

#include <algorithm>
#include <utility>

#include "messages/protocol/field.hpp"

namespace raftbus::observe {

void PeerLags::observe(const Look& look) {
    const NodeLook* leader = look.leader();
    bool unmatched = false;
    for (const NodeLook& node : look.nodes) {
        const std::uint64_t match = leader ? leader->figures.of_peer(node.node).match.value : 0;
        if (node.status)
            held_[node.node] = std::max(match, node[Field::commit].number());
        else if (match > 0)
            held_[node.node] = match;
        else
            unmatched = true;
    }
    if (leader && unmatched && std::exchange(searched_term_, look.term()) != look.term())
        observe_previous_leader(*leader);
}

// A leader holds every entry that it has created. A binary search finds the last entry before the
// current term. It ends early if the entry is compacted, or if the credential may not read the log.
void PeerLags::observe_previous_leader(const NodeLook& leader) {
    std::uint64_t low = std::max<std::uint64_t>(leader[Field::first].number(), 1);
    std::uint64_t high = leader[Field::last].number();
    while (low <= high) {
        const std::uint64_t index = low + (high - low) / 2;
        const std::vector<blocking::Answer> answers =
            client_.ask_each({leader.client}, client::Log{.from = LogIndex(index), .limit = 1},
                             std::chrono::seconds(1));
        if (!answers[0].reply || answers[0].reply->body[Field::entries].list().empty()) return;
        const Value& entry = answers[0].reply->body[Field::entries].list().front();
        if (entry[Field::term].number() >= leader[Field::term].number()) {
            high = index - 1;
            continue;
        }
        std::uint64_t& held = held_[entry[Field::leader].number()];
        held = std::max(held, index);
        low = index + 1;
    }
}

std::optional<std::uint64_t> PeerLags::of(std::uint64_t peer, const Look& look) const {
    const NodeLook* leader = look.leader();
    if (leader == nullptr) return std::nullopt;
    if (const LogIndex match = leader->figures.of_peer(peer).match)
        return leader->vitals.value["status"][Field::last].number() - match.value;
    const auto held = held_.find(peer);
    if (held == held_.end()) return std::nullopt;
    const std::uint64_t last = (*leader)[Field::last].number();
    return last - std::min(last, held->second);
}

}  // namespace raftbus::observe
