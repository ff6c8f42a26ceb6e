// SPDX-License-Identifier: MPL-2.0
// history_search: what one query needs from the history. A short search runs on the main thread.
// Any other search is marked as pending, a job advances it, and the query is evaluated again.
#pragma once

#include "storage/kv/history/image_search.hpp"
#include "storage/kv/history/version_search.hpp"

namespace raftbus {

struct HistorySearch {
    LogIndex as_of;
    std::optional<VersionSearch> versions = {};
    std::optional<ImageSearch> images = {};
    bool pending = false;  // The query waits for a job.

    // Returns the position from which advance() needs the history, which begins after `first`.
    ChangePosition needs_from(LogIndex first) const {
        return images ? images->next() : ChangePosition{first.next()};
    }
    // Advances the search that was added last, and clears `pending` unless `segments_left` ran out.
    // Any thread may call it. Throws SegmentMissing or StateDamaged.
    void advance(const HistoryView& view, SegmentSource& source, std::uint64_t& segments_left) {
        pending = view.first <= as_of && !(images ? images->advance(view, source, segments_left)
                                                  : versions->advance(view, source, segments_left));
    }
    std::uint64_t bytes() const {
        return (versions ? versions->page().bytes() : 0) + (images ? images->bytes() : 0);
    }
};
using SharedSearch = std::shared_ptr<HistorySearch>;

}  // namespace raftbus
