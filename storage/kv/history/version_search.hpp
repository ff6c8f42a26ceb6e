// SPDX-License-Identifier: MPL-2.0
// version_search: finds the changes of one key up to a revision, the newest first, until a page of
// HISTORY is complete. Must not know: the present state.
#pragma once

#include "storage/kv/history/history_view.hpp"
#include "storage/kv/history/version_page.hpp"

namespace raftbus {

class VersionSearch {
public:
    // The key's changes were recorded after revision `first`.
    VersionSearch(const HistoryQuery& query, LogIndex first, LogIndex as_of)
        : query_(query), as_of_(as_of), first_(first), page_(query) {}

    // Continues in the view, which must begin at the history's first revision. Each segment takes
    // one from `segments_left`, and with 0 the disk is not read. Returns true if the page is
    // complete. Throws SegmentMissing or StateDamaged.
    bool advance(const HistoryView& view, SegmentSource& source, std::uint64_t& segments_left);

    VersionPage& page() { return page_; }
    const VersionPage& page() const { return page_; }
    // Returns the revision after which the search has considered all changes.
    LogIndex first() const { return first_; }

private:
    bool search_page(const HistoryPage& page, SegmentSource* source);
    void search_segment(SegmentReader& reader, SegmentSource& source);
    bool add(ChangeRecord change, SegmentSource* source);

    HistoryQuery query_;
    LogIndex as_of_, first_;
    VersionPage page_;
    // The changes from this position on were examined. Nullopt means that the search has not begun.
    std::optional<ChangePosition> examined_;
};

}  // namespace raftbus
