// SPDX-License-Identifier: MPL-2.0
// durable_index: up to which index the log is on disk, according to storage's answers. A value.
//
// An index is durable once a request that wrote it is acknowledged and no later request has touched
// it (design rule 5). Index and term would not be enough: a newer leader may truncate a suffix, and
// the same entries may come back before the first acknowledgement arrives. Must not know: terms.
#pragma once

#include <algorithm>
#include <deque>
#include <optional>

#include "base/check.hpp"
#include "base/fields.hpp"
#include "base/types.hpp"

namespace raftbus {

class DurableIndex {
public:
    // Storage was asked to change the log from index `from` on. Numbers ascend.
    void asked(StorageNumber request, LogIndex from, Moment when) {
        CHECK(outstanding_.empty() || outstanding_.back().request < request);
        CHECK(from, "the first entry has index 1");
        outstanding_.push_back({request, from, when});
    }

    // Storage was asked to drop the whole log, and to continue at `from`. That request supersedes
    // all earlier ones, so their entries are never written again if storage refuses them.
    void asked_to_restart(StorageNumber request, LogIndex from, Moment when) {
        for (Asked& earlier : outstanding_) earlier.from = from;
        asked(request, from, when);
    }

    // Storage answers in the order it was asked.
    void acknowledged(StorageNumber request) {
        CHECK(!outstanding_.empty());
        CHECK(outstanding_.front().request == request, "storage answers in order");
        outstanding_.pop_front();
    }

    // The disk was full, and nothing of the request was written. Returns the index from which on
    // the log has to be written again; nullopt if a later request has done so.
    std::optional<LogIndex> refused(StorageNumber request) {
        CHECK(!outstanding_.empty());
        const LogIndex from = outstanding_.front().from;
        acknowledged(request);
        const bool superseded = std::any_of(outstanding_.begin(), outstanding_.end(),
                                            [&](const Asked& later) { return later.from <= from; });
        return superseded ? std::nullopt : std::optional(from);
    }

    // The durable index of a log that storage was given up to `last`.
    LogIndex durable(LogIndex last) const {
        for (const Asked& asked : outstanding_) last = std::min(last, asked.from.previous());
        return last;
    }

    bool idle() const { return outstanding_.empty(); }
    // When the oldest unanswered request was made.
    std::optional<Moment> waiting_since() const {
        return idle() ? std::nullopt : std::optional(outstanding_.front().when);
    }

private:
    struct Asked {
        StorageNumber request;
        LogIndex from;
        Moment when;
        RAFTBUS_STATE(request, from, when);
    };
    std::deque<Asked> outstanding_;
    RAFTBUS_STATE(outstanding_);
};

}  // namespace raftbus
