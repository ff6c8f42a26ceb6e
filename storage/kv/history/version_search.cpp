// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/history/version_search.hpp"

#include <algorithm>

#include "base/crc32c.hpp"

namespace raftbus {

bool VersionSearch::advance(const HistoryView& view, SegmentSource& source,
                            std::uint64_t& segments_left) {
    if (page_.complete()) return true;
    first_ = std::max(first_, view.first);
    if (!examined_ || examined_->revision <= first_) {
        // The search begins, or begins again because the history has lost changes that it took.
        page_ = VersionPage(query_);
        examined_.reset();
        for (auto page = view.pages.rbegin(); page != view.pages.rend(); ++page) {
            if (page_.complete() || (*page)->start.revision > as_of_ || (*page)->last <= first_)
                continue;
            if (!search_page(**page, segments_left > 0 ? &source : nullptr)) return false;
        }
        examined_ = view.pages.empty() ? view.end : view.pages.front()->start;
    }
    for (auto at = view.segments.rbegin(); at != view.segments.rend(); ++at) {
        const SegmentInfo& segment = *at;
        if (page_.complete() || segment.last <= first_) break;
        if (segment.start >= *examined_ || segment.start.revision > as_of_) continue;
        if (segments_left == 0) return false;
        --segments_left;
        SegmentReader reader(source, segment.end_page);
        // If the segment is removed halfway, the search begins again.
        examined_.reset();
        search_segment(reader, source);
        examined_ = segment.start;
    }
    page_.end();
    return true;
}

// Returns false if a large value is needed, and there is no source to read it from.
bool VersionSearch::search_page(const HistoryPage& page, SegmentSource* source) {
    const std::string_view key = query_.key.view();
    if (!std::ranges::contains(page.key_hashes, crc32c(key))) return true;
    std::vector<ChangeRecord> changes;
    page.each([&](const ChangeRecord& change, std::size_t) {
        if (change.key == key && change.revision > first_.value && change.revision <= as_of_.value)
            changes.push_back(change);
        return true;
    });
    for (auto change = changes.rbegin(); change != changes.rend() && !page_.complete(); ++change)
        if (!page_.skip() && !add(*change, source)) return false;
    return true;
}

// Each version is the old value of the next change, so only the newest change needs its new value.
bool VersionSearch::add(ChangeRecord change, SegmentSource* source) {
    HistoryValue before, value;
    if (change.unread_before) before = *change.unread_before;
    if (change.unread_value && page_.needs_new_value()) value = *change.unread_value;
    if (before.unread() || value.unread()) {
        if (!source) return false;
        source->load({&before, &value});
    }
    if (change.unread_before) change.before->value = before.bytes.view();
    if (change.unread_value) change.value = value.bytes.view();
    page_.add(change);
    return true;
}

void VersionSearch::search_segment(SegmentReader& reader, SegmentSource& source) {
    const std::string_view key = query_.key.view();
    for (IndexEntry after{key, as_of_.next().value}; !page_.complete();) {
        const std::optional<IndexEntry> entry = reader.seek(after).previous;
        if (!entry || entry->key != key || entry->revision <= first_.value) return;
        if (!page_.skip()) add(reader.record_of(*entry), &source);
        after = {key, entry->revision, entry->page, entry->offset};
    }
}

}  // namespace raftbus
