// SPDX-License-Identifier: MPL-2.0
// formation: what a leader adds to the configuration unasked: the cluster's id, and the data
// directory that each member is bound to. Pure.
//
// Must not know: how a configuration is appended, and when one is committed.
//
// A member counts in majorities only with the data directory that it is bound to. A member that is
// bound to none can be bound at any time: earlier majorities did without it, and any two majorities
// of the same members share a member that was bound to the same directory in both. To replace a
// directory is a change of the members (DEMOTE).
#pragma once

#include <algorithm>
#include <map>
#include <optional>

#include "messages/check.hpp"
#include "messages/raft/membership.hpp"
#include "messages/raft/versions.hpp"
#include "messages/types.hpp"

namespace raftbus {

struct Formation {
    NodeId self;
    std::uint64_t disk = 0;  // id of this node's directory; 0: it has none, and nothing is bound
    std::map<NodeId, std::uint64_t> disks;  // of the peers that answer now; 0: an older release
    std::uint64_t drawn = 0;                // the id for the cluster, if it gets one; not 0

    // For a cluster without an id: adds it, and the directories of the nodes that answer. nullopt
    // if these are no majority yet, or one runs an older release. From then on the cluster speaks
    // the version that knows of directories: a leader of an older version would drop them.
    std::optional<Configuration> first(const Configuration& now) const {
        if (!disk || now.cluster || now.joint()) return std::nullopt;
        Configuration next = bound(now);
        const auto voters = next.voter_sets().front();
        std::size_t with = 0;
        for (const NodeId voter : voters) with += next.disk_of(voter) != 0;
        if (with * 2 <= voters.size() || of_older_release()) return std::nullopt;
        CHECK(drawn, "0 means that there is no id");
        next.cluster = drawn;
        next.version = std::max(next.version, kKnowsDisks);
        return next;
    }
    // The configuration after `now`, which is committed and not joint; `now` itself if nothing is
    // missing.
    Configuration next(Configuration now) const {
        CHECK(!now.joint(), "one change at a time");
        if (!disk || now.version < kKnowsDisks) return now;
        if (now.cluster)
            now.formed = true;
        else
            now.cluster = drawn;
        return bound(std::move(now));
    }
    bool of_older_release() const {
        return std::ranges::any_of(disks, [](const auto& known) { return !known.second; });
    }
    // Binds each member that answers and was bound to no directory.
    Configuration bound(Configuration now) const {
        for (Member& member : now.members) {
            const auto known = disks.find(member.node);
            if (member.disk) continue;
            if (member.node == self) member.disk = disk;
            if (known != disks.end()) member.disk = known->second;
        }
        return now;
    }
};

}  // namespace raftbus
