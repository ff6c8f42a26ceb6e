// SPDX-License-Identifier: MPL-2.0
// cluster_identity: decides to which cluster a client belongs, and notices a restore.
//
// A list of endpoints may name nodes of two clusters. A client that changed between them would
// miss its own writes.
//
// Invariant: once a cluster is chosen, only a successor can replace it, and the client never
// returns to a cluster that it has left.
// Must not know: connections and timers.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "clients/cpp/core/body.hpp"

namespace raftbus::v1::detail {

// Returns the cluster's id in a reply to STATUS. It is empty while the node has no cluster.
std::string_view cluster_id_in(const Value& status);

class ClusterIdentity {
public:
    // Makes the first choice. `reported` has one id for each listed endpoint, which is empty if
    // that node has reported none. With `awaits_more`, the choice needs more than half of them.
    void choose(std::span<const std::string_view> reported, bool awaits_more);
    bool is_successor(const Value& status) const;
    // Takes the statuses of the listed endpoints, and moves to the latest successor among them once
    // the client's cluster has not `served` for a while.
    void follow(std::span<const Value* const> statuses, bool served, Duration failover_wait);
    // Takes the status of any node, and ignores that of another cluster.
    void note(const Value& status);

    // The id is empty until a cluster is chosen.
    const std::string& id() const { return id_; }
    // This number grows when the cluster is replaced, restored or recovered.
    std::uint64_t timeline() const { return timeline_; }

private:
    std::string id_;
    std::set<std::string, std::less<>> left_;
    std::optional<Moment> stranded_since_;  // When a successor first answered alone.
    Moment successor_seen_;
    std::uint64_t applied_ = 0;      // The highest that a node of the cluster has reported.
    std::uint64_t incarnation_ = 0;  // As of `applied_`; 0 means unknown.
    std::uint64_t timeline_ = 0;
};

}  // namespace raftbus::v1::detail
