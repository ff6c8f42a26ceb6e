// SPDX-License-Identifier: MPL-2.0
// revision_holds: the revisions that readers still need, each until some moment. A revision that is
// held also holds all later ones. A value.
#pragma once

#include <chrono>
#include <map>

#include "base/types.hpp"

namespace raftbus {

class RevisionHolds {
public:
    void hold(LogIndex revision, Moment until) {
        auto later = held_.upper_bound(revision);
        if (later != held_.begin() && std::prev(later)->second >= until) return;
        until += kHeldTogether;
        while (later != held_.end() && later->second <= until) later = held_.erase(later);
        held_[revision] = until;
    }
    void release(Moment now) {
        std::erase_if(held_, [&](const auto& held) { return held.second <= now; });
    }

    bool empty() const { return held_.empty(); }
    LogIndex oldest_or(LogIndex otherwise) const {
        return held_.empty() ? otherwise : held_.begin()->first;
    }

private:
    // Holds that end within this time of one another share an entry.
    static constexpr Duration kHeldTogether = std::chrono::seconds(1);

    std::map<LogIndex, Moment> held_;  // A later revision is held for longer.
};

}  // namespace raftbus
