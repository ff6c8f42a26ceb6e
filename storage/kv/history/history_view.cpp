// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/history/history_view.hpp"

#include <algorithm>
#include <bitset>

#include "base/crc32c.hpp"

namespace raftbus {
namespace {

// Returns the index of the last element that starts at or before `position`, or 0.
template <class Range, class StartOf>
std::size_t index_at(const Range& range, const ChangePosition& position, StartOf start_of) {
    const auto after = std::ranges::upper_bound(range, position, {}, start_of);
    return after == range.begin() ? 0 : static_cast<std::size_t>(after - range.begin()) - 1;
}

bool wants_all_keys(const std::vector<WantedChanges>& wanted) {
    return std::ranges::any_of(
        wanted, [](const WantedChanges& one) { return one.keys.contains(KeyInterval()); });
}

// Decides which pages in memory may hold wanted changes. It never rejects a page that holds one.
class PageFilter {
public:
    // `wanted` must outlive the filter.
    explicit PageFilter(const std::vector<WantedChanges>& wanted) : all_(wants_all_keys(wanted)) {
        for (const WantedChanges& one : wanted) {
            if (one.keys.end == successor(one.keys.start))
                key_hashes_.push_back(crc32c(one.keys.start));
            else
                ranges_.push_back(&one.keys);
        }
        std::ranges::sort(key_hashes_);
        for (const std::uint32_t hash : key_hashes_) hash_ends_.set(hash % kHashEnds);
    }

    bool admits(const HistoryPage& page) const {
        return all_ || has_key(page) || (!ranges_.empty() && has_key_in_range(page));
    }
    // Returns the cost of rejecting the page, as the size of records that take as long to serve.
    std::uint64_t cost_of(const HistoryPage& page) const {
        return page.key_hashes.size() * (4 * ranges_.size() + 1);
    }

private:
    bool has_key(const HistoryPage& page) const {
        return std::ranges::any_of(page.key_hashes, [this](std::uint32_t hash) {
            return hash_ends_[hash % kHashEnds] && std::ranges::binary_search(key_hashes_, hash);
        });
    }
    bool has_key_in_range(const HistoryPage& page) const {
        return !page.each([this](const ChangeRecord& record, std::size_t) {
            return std::ranges::none_of(
                ranges_, [&](const KeyInterval* keys) { return keys->contains(record.key); });
        });
    }

    static constexpr std::size_t kHashEnds = 4'096;

    const bool all_;
    std::vector<std::uint32_t> key_hashes_;  // The hashes of the single keys, in ascending order.
    std::bitset<kHashEnds> hash_ends_;       // The last bits of those hashes.
    std::vector<const KeyInterval*> ranges_;
};

// Collects the pages of a piece, and the large values that have to be read for them.
class PieceBuilder {
public:
    PieceBuilder(std::uint64_t bytes_max, const std::vector<WantedChanges>& wanted)
        : bytes_max_(bytes_max), wanted_(wanted) {
        CHECK(bytes_max > 0, "a piece makes progress");
    }

    bool full() const { return bytes_ >= bytes_max_; }
    // Counts work that has added no page.
    void spend(std::uint64_t bytes) { bytes_ += bytes; }

    void add(SharedPage page) {
        bytes_ += page->records.size();
        std::shared_ptr<HistoryPage> copy;
        const auto want = [&](const HistoryValue* value) {
            if (!copy) copy = std::make_shared<HistoryPage>(*page);
            const auto index = static_cast<const PageValue*>(value) - page->values.data();
            unread_.push_back(copy->values.data() + index);
            bytes_ += value->ref.size;
        };
        ChangePosition at = page->start;
        const auto look_at = [&](const ChangeRecord& record, std::size_t) {
            at.enter(record.revision);
            if (record.unread_before && needs(&WantedChanges::previous, record.key, at))
                want(record.unread_before);
            if (record.unread_value && needs(&WantedChanges::values, record.key, at))
                want(record.unread_value);
            ++at.offset;
            return true;
        };
        if (std::ranges::any_of(page->values, &PageValue::unread)) page->each(look_at);
        piece_.pages.push_back(copy ? copy : std::move(page));
    }

    const std::vector<HistoryValue*>& unread() const { return unread_; }

    HistoryPiece finish(const ChangePosition& from, const ChangePosition& end) {
        piece_.begin = piece_.pages.empty() ? from : std::min(from, piece_.pages.front()->start);
        piece_.end = end;
        return std::move(piece_);
    }

private:
    bool needs(bool WantedChanges::* value, std::string_view key, const ChangePosition& at) const {
        return std::ranges::any_of(wanted_, [&](const WantedChanges& one) {
            return one.*value && at >= one.from && one.keys.contains(key);
        });
    }

    const std::uint64_t bytes_max_;
    const std::vector<WantedChanges>& wanted_;
    HistoryPiece piece_;
    std::vector<HistoryValue*> unread_;  // These point into the piece's own copies of pages.
    std::uint64_t bytes_ = 0;
};

// Returns the segment's pages that hold wanted keys, or nullopt if there are too many to list.
std::optional<std::set<std::uint64_t>> pages_with(const std::vector<WantedChanges>& wanted,
                                                  SegmentReader& reader) {
    constexpr std::size_t kEntriesMax = 1'024;
    std::set<std::uint64_t> pages;
    std::size_t entries = 0;
    for (const WantedChanges& one : wanted) {
        std::string key = one.keys.start;
        for (IndexEntry target{key};;) {
            const std::optional<IndexEntry> entry = reader.seek(target).next;
            if (!entry || !one.keys.contains(entry->key)) break;
            if (++entries > kEntriesMax) return std::nullopt;
            pages.insert(entry->page);
            key = entry->key;
            target = {key, entry->revision, entry->page, entry->offset + 1};
        }
    }
    return pages;
}

// These two functions return the end of the piece.
ChangePosition add_from_segment(const HistoryView& view, SegmentSource& source, std::size_t index,
                                const ChangePosition& from,
                                const std::vector<WantedChanges>& wanted, PieceBuilder& piece) {
    SegmentReader reader(source, view.segments[index].end_page);
    const auto needed = wants_all_keys(wanted) ? std::nullopt : pages_with(wanted, reader);
    if (needed && needed->empty()) return view.end_of_segment(index);
    const std::vector<ChangePosition> starts = reader.page_starts();
    std::size_t next = index_at(starts, from, std::identity());
    for (; next < starts.size() && !piece.full(); ++next) {
        if (needed && !needed->contains(next)) continue;
        auto page = std::make_shared<HistoryPage>(reader.page(next));
        page->start = starts[next];
        piece.add(std::move(page));
    }
    return next < starts.size() ? starts[next] : view.end_of_segment(index);
}

ChangePosition add_from_memory(const HistoryView& view, const ChangePosition& from,
                               const std::vector<WantedChanges>& wanted, PieceBuilder& piece) {
    const PageFilter filter(wanted);
    std::size_t next = view.page_at(from);
    for (; next < view.pages.size() && !piece.full(); ++next) {
        if (const SharedPage& page = view.pages[next]; filter.admits(*page))
            piece.add(page);
        else
            piece.spend(filter.cost_of(*page));
    }
    return next < view.pages.size() ? view.pages[next]->start : view.end;
}

}  // namespace

std::size_t HistoryView::segment_at(const ChangePosition& position) const {
    if (segments.empty() || segments.back().last < position.revision ||
        (!pages.empty() && pages.front()->start <= position))
        return segments.size();
    return index_at(segments, position, &SegmentInfo::start);
}

std::size_t HistoryView::page_at(const ChangePosition& position) const {
    if (pages.empty() || pages.back()->last < position.revision) return pages.size();
    return index_at(pages, position, [](const SharedPage& page) { return page->start; });
}

ChangePosition HistoryView::end_of_segment(std::size_t index) const {
    if (index + 1 < segments.size()) return segments[index + 1].start;
    return pages.empty() ? end : pages.front()->start;
}

HistoryPiece read_piece(const HistoryView& view, SegmentSource& source, const ChangePosition& from,
                        std::uint64_t bytes_max, const std::vector<WantedChanges>& wanted) {
    PieceBuilder piece(bytes_max, wanted);
    const std::size_t segment = view.segment_at(from);
    const ChangePosition end = segment < view.segments.size()
                                   ? add_from_segment(view, source, segment, from, wanted, piece)
                                   : add_from_memory(view, from, wanted, piece);
    source.load(piece.unread());
    return piece.finish(from, end);
}

std::optional<HistoryPiece> piece_in_memory(const HistoryView& view, const ChangePosition& from,
                                            std::uint64_t bytes_max,
                                            const std::vector<WantedChanges>& wanted) {
    if (view.segment_at(from) < view.segments.size()) return std::nullopt;
    PieceBuilder piece(bytes_max, wanted);
    const ChangePosition end = add_from_memory(view, from, wanted, piece);
    if (!piece.unread().empty()) return std::nullopt;
    return piece.finish(from, end);
}

}  // namespace raftbus
