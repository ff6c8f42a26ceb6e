// SPDX-License-Identifier: MPL-2.0
// leader_preference: when a leader should yield to a node with a higher priority. A value.
//
// Owns: how long the best of the preferred nodes has been healthy. Must not know: what makes a node
// healthy, how leadership is handed over.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/fields.hpp"
#include "base/types.hpp"

namespace raftbus {

class LeaderPreference {
public:
    struct Candidate {
        NodeId node;
        std::uint32_t priority = 0;
        bool healthy = false;  // it is heard, its state is sound, and its log keeps up
    };

    // `own`: the leader's priority. A node is chosen once it has been healthy for `settle`, and
    // again only after as long: a node that keeps failing must not disturb the cluster each time.
    LeaderPreference(std::uint32_t own, Duration settle) : own_(own), settle_(settle) {}

    // The node that should lead instead, from now on; nullopt: this leader is the right one. Called
    // once every heartbeat interval.
    std::optional<NodeId> successor(const std::vector<Candidate>& candidates, Moment now) {
        const Candidate* best = nullptr;
        for (const Candidate& candidate : candidates) {
            if (!candidate.healthy || (!anybody_ && candidate.priority <= own_)) continue;
            if (best == nullptr || candidate.priority > best->priority) best = &candidate;
        }
        const NodeId favourite = best == nullptr ? NodeId() : best->node;
        if (favourite != favourite_) {
            favourite_ = favourite;
            since_ = now;
        }
        if (!favourite_ || now - since_ < settle_) return std::nullopt;
        since_ = now;
        return favourite_;
    }

    // From now on chooses any healthy node that may lead, without delay.
    void prefer_anybody() {
        anybody_ = true;
        settle_ = Duration(0);
    }

private:
    const std::uint32_t own_;
    bool anybody_ = false;
    Duration settle_;
    NodeId favourite_;  // 0: none
    Moment since_;      // when it became healthy, or was chosen last
    RAFTBUS_STATE(anybody_, settle_, favourite_, since_);
};

}  // namespace raftbus
