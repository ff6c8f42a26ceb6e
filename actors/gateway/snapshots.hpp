// SPDX-License-Identifier: MPL-2.0
// snapshots: SNAPSHOT: this node flushes its state and compacts its log now.
//
// Owns: the requests that wait for it. Takes StateFlushed; sends FlushState. Must not know: how it
// is done.
#pragma once

#include <functional>
#include <map>
#include <vector>

#include "actors/context.hpp"
#include "actors/gateway/requests/in_flight.hpp"
#include "actors/gateway/requests/replies.hpp"
#include "base/check.hpp"

namespace raftbus {

class GatewaySnapshots {
public:
    GatewaySnapshots(Context& context, const InFlight& in_flight, Replies& replies)
        : context_(context), in_flight_(in_flight), replies_(replies) {}

    // Takes a SNAPSHOT request that is in flight.
    void add(RequestKey key) {
        arrived_.push_back(key);
        in_flight_.prune(arrived_, prune_at_, std::identity());
    }

    // Asks once for all requests since the last time. While the disk is full nothing is answered,
    // and later requests wait here.
    void send_waiting() {
        if (arrived_.empty() || asked_.size() >= kAskedMax) return;
        asked_[++last_ask_] = std::move(arrived_);
        arrived_.clear();
        context_.tell(ActorName::state_machine, FlushState{last_ask_});
    }

    void on_flushed(const StateFlushed& flushed) {
        CHECK(flushed.ask <= last_ask_, "only what was asked is answered");
        const auto asked = asked_.extract(flushed.ask);
        if (!asked) return;
        for (const RequestKey key : asked.mapped())
            replies_.give(key, client::SnapshotReply{flushed.index});
    }

private:
    static constexpr std::size_t kAskedMax = 16;

    Context& context_;
    const InFlight& in_flight_;
    Replies& replies_;
    std::vector<RequestKey> arrived_;
    std::size_t prune_at_ = InFlight::kPruneFrom;
    std::map<std::uint64_t, std::vector<RequestKey>> asked_;
    std::uint64_t last_ask_ = 0;
    RAFTBUS_STATE(arrived_, prune_at_, asked_, last_ask_);
};

}  // namespace raftbus
