// SPDX-License-Identifier: MPL-2.0
#include "observe/why/chain.hpp"

#include <algorithm>

#include "base/check.hpp"

namespace raftbus::observe {

const Chain::Link& Chain::root() const {
    CHECK(!links.empty());
    const auto causes = std::ranges::find_last(links, false, &Link::besides);
    return causes.empty() ? links.back() : causes.front();
}

void Chain::order_times() {
    // Causes that work together have no order of their own, so the timed ones are sorted.
    for (auto link = links.begin(); link != links.end(); ++link)
        for (auto other = link + 1; other != links.end() && other->besides; ++other) {
            if (!link->at || !other->at || *other->at <= *link->at) continue;
            std::swap(link->at, other->at);
            std::swap(link->text, other->text);
        }
    // A cause can seem later than its effect if another node has noted it. A small difference is an
    // error of the comparison between journals. A large one means that the node noticed the cause
    // late, so the time of the cause is unknown.
    Moment effect = Moment::max();
    for (Link& link : links) {
        if (!link.at) continue;
        if (*link.at <= effect)
            effect = *link.at;
        else
            link.at = *link.at - effect <= kJournalsApart ? std::optional(effect) : std::nullopt;
    }
}

}  // namespace raftbus::observe
