// SPDX-License-Identifier: MPL-2.0
// lag: how many entries of the leader's log a peer lacks.
//
// A new leader starts with a match index of 0 for every peer, and corrects the index only when the
// peer responds. By the leader's metrics alone, a dead peer would therefore lack the whole log.
#pragma once

#include <optional>

#include "observe/health/look.hpp"

namespace raftbus::observe {

class PeerLags {
public:
    // `client` must outlive this object.
    explicit PeerLags(blocking::Client& client) : client_(client) {}

    // Remembers what the nodes hold. Call it for every look, before of().
    void observe(const Look& look);
    // nullopt if there is no leader, or if nothing is known about the peer's log.
    std::optional<std::uint64_t> of(std::uint64_t peer, const Look& look) const;

private:
    void observe_previous_leader(const NodeLook& leader);

    blocking::Client& client_;
    std::map<std::uint64_t, std::uint64_t> held_;  // by node: an index that its log has reached
    std::uint64_t searched_term_ = 0;              // the last term whose predecessor was looked up
};

}  // namespace raftbus::observe
