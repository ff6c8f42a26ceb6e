// SPDX-License-Identifier: MPL-2.0
// vote_promise: this node's promise to the leader not to vote, on which leader leases rest.
//
// Sends: SavePromise (storage).
#pragma once

#include "actors/context.hpp"
#include "actors/options.hpp"
#include "storage/log/log.hpp"

namespace raftbus {

// Decides when this node must not vote, and what it may promise (Diss. §6.4.1).
//
// Invariant: the disk holds a length that covers the rest of every promise that the node has made,
// also in an earlier process. A restarted node waits that long, whatever its options are now.
class VotePromise {
public:
    // `options` must outlive the promise.
    VotePromise(Context& context, const RaftOptions& options, const RecoveredLog& recovered);

    void start();
    // Extends the promise. Call it for every message of the leader.
    void renew();
    // Asks storage to change the stored length, if that is necessary and allowed. Call it
    // regularly.
    void save_if_due();
    void on(const PromiseSaved& saved);

    // Returns the length that a reply may promise; zero without leases, and until it is stored.
    Duration offer() const { return stored_ >= length() ? length() : Duration(); }
    bool holds() const { return context_.now() < until_; }
    Duration remaining() const { return until_ - context_.now(); }

private:
    // Returns the length of a promise under the present options.
    Duration length() const { return options_.lease ? options_.election_timeout_min : Duration(); }

    Context& context_;
    const RaftOptions& options_;
    Duration stored_;     // The length on disk, as storage last reported it.
    Duration inherited_;  // An earlier process may have promised this length just before it ended.
    Moment until_;        // The node does not vote before this moment.
    Moment next_save_;    // The stored length does not change before this moment.
    RAFTBUS_STATE(stored_, inherited_, until_, next_save_);
};

}  // namespace raftbus
