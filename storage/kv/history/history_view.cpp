// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/history/history_view.hpp"

#include <algorithm>

namespace raftbus {
namespace {

// Returns the index of the last element that starts at or before `position`, or 0.
template <class Range, class StartOf>
std::size_t index_at(const Range& range, const HistoryPosition& position, StartOf start_of) {
    const auto after = std::ranges::upper_bound(range, position, {}, start_of);
    return after == range.begin() ? 0 : static_cast<std::size_t>(after - range.begin()) - 1;
}

HistoryPiece piece_of_segment(const HistoryView& view, SegmentSource& source, std::size_t index,
                              const HistoryPosition& from, std::uint64_t bytes_max) {
    SegmentReader reader(source, view.segments[index].end_page);
    const std::vector<HistoryPosition> starts = reader.page_starts();
    HistoryPiece piece;
    std::size_t next = index_at(starts, from, std::identity());
    for (std::uint64_t bytes = 0; next < starts.size() && bytes < bytes_max; ++next) {
        piece.pages.push_back(
            std::make_shared<HistoryPage>(HistoryPage{starts[next], reader.page(next)}));
        bytes += piece.pages.back()->records.size();
    }
    piece.end = next < starts.size() ? starts[next] : view.end_of_segment(index);
    return piece;
}

HistoryPiece piece_of_memory(const HistoryView& view, const HistoryPosition& from,
                             std::uint64_t bytes_max) {
    HistoryPiece piece;
    std::size_t next = view.page_at(from);
    for (std::uint64_t bytes = 0; next < view.pages.size() && bytes < bytes_max; ++next)
        bytes += piece.pages.emplace_back(view.pages[next])->records.size();
    piece.end = next < view.pages.size() ? view.pages[next]->start : view.end;
    return piece;
}

}  // namespace

std::size_t HistoryView::segment_at(const HistoryPosition& position) const {
    if (segments.empty() || segments.back().last < position.revision ||
        (!pages.empty() && pages.front()->start <= position))
        return segments.size();
    return index_at(segments, position, &SegmentInfo::start);
}

std::size_t HistoryView::page_at(const HistoryPosition& position) const {
    if (pages.empty() || pages.back()->last < position.revision) return pages.size();
    return index_at(pages, position, [](const SharedPage& page) { return page->start; });
}

HistoryPosition HistoryView::end_of_segment(std::size_t index) const {
    if (index + 1 < segments.size()) return segments[index + 1].start;
    return pages.empty() ? end : pages.front()->start;
}

HistoryPiece read_piece(const HistoryView& view, SegmentSource& source, const HistoryPosition& from,
                        std::uint64_t bytes_max) {
    CHECK(bytes_max > 0, "a piece makes progress");
    const std::size_t segment = view.segment_at(from);
    HistoryPiece piece = segment < view.segments.size()
                             ? piece_of_segment(view, source, segment, from, bytes_max)
                             : piece_of_memory(view, from, bytes_max);
    piece.begin = piece.pages.empty() ? from : std::min(from, piece.pages.front()->start);
    return piece;
}

}  // namespace raftbus
