// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/history/history_log.hpp"

#include <algorithm>
#include <utility>

#include "base/crc32c.hpp"

namespace raftbus {
namespace {

// Reading one record means reading its page. A segment has at least a few pages.
constexpr std::uint64_t kPageBytes = 16 << 10, kPagesMin = 4;
// A page has this much capacity for its last record, or for the records of its large values.
constexpr std::uint64_t kSparePageBytes = 512;
// The changes that follow a gap in its own revision have offsets from here on.
constexpr std::uint64_t kOffsetAfterGap = std::uint64_t{1} << 48;
// Pages are dropped a segment at a time, so a limit of bytes is divided into this many segments.
constexpr std::uint64_t kSegmentsPerLimit = 8;
// The first segments that refer to a file need only a part of it. The files may therefore be too
// large by the size of this many segments, or by a quarter of the limit if that is less.
constexpr std::uint64_t kSlackSegments = 8, kSlacksPerLimit = 4;
// A reference keeps a file until the referring segment leaves. If new segments referred to the
// oldest files, only dropping the whole history would free those. A reference therefore reaches
// back by at most a quarter of the limit.
constexpr std::uint64_t kReachesPerLimit = 4;

}  // namespace

// ---- appending and dropping

void HistoryLog::fit(std::uint64_t bytes_max) {
    if (bytes_max == 0) bytes_max = UINT64_MAX;
    segment_bytes_ = std::min(bytes_max / kSegmentsPerLimit, write_bytes_);
    reach_bytes_ = bytes_max / kReachesPerLimit;
    files_.allow_slack(std::min(bytes_max / kSlacksPerLimit, kSlackSegments * write_bytes_));
}

std::uint64_t HistoryLog::append(const ChangeRecord& record, const ChangePlaces& places) {
    if (!gap_) return append_to_gap(record, places);
    const std::uint64_t bytes = append_to(gap_->pages, gap_->tail, record, places);
    gap_->bytes += bytes;
    return bytes;
}

std::uint64_t HistoryLog::append_to_gap(const ChangeRecord& record, const ChangePlaces& places) {
    const std::uint64_t bytes = append_to(pages_, tail_, record, places);
    count(bytes);
    return bytes;
}

std::uint64_t HistoryLog::append_to(Pages& pages, Tail& tail, const ChangeRecord& record,
                                    const ChangePlaces& places) const {
    CHECK(record.revision >= tail.next.revision.value, "revisions never fall");
    const std::uint64_t page_bytes = std::min(kPageBytes, segment_bytes_ / kPagesMin);
    tail.next.enter(record.revision);
    if (!tail.open) {
        HistoryPage& page =
            *pages.emplace_back(std::make_shared<HistoryPage>(HistoryPage{tail.next, {}}));
        const std::uint64_t large = std::max(places.before.ref.size, places.value.ref.size);
        page.records.reserve((large > 0 ? 0 : page_bytes) + kSparePageBytes);
        if (large > 0) {
            page.values.reserve(page_bytes / (large + sizeof(PageValue)) + 1);
            page.key_hashes.reserve(page.values.capacity());
        }
    }
    ++tail.next.offset;
    const std::uint64_t bytes = pages.back()->append(record, places);
    tail.open = pages.back()->bytes < page_bytes;
    return bytes;
}

void HistoryLog::count(std::uint64_t bytes) {
    for (std::uint64_t* sum : {&bytes_, &memory_bytes_, &unassigned_bytes_}) *sum += bytes;
}

void HistoryLog::open_gap(HistoryGap gap) {
    CHECK(!gap_, "one deletion is detached at a time");
    const Tail after{{gap.revision, kOffsetAfterGap}};
    gap_ = Gap{std::move(gap), {}, after};
}

void HistoryLog::close_gap() {
    const Gap gap = std::exchange(gap_, std::nullopt).value();
    pages_.append_range(gap.pages);
    if (!gap.pages.empty()) tail_ = gap.tail;
    count(gap.bytes);
    closed_gap_bytes_ = memory_bytes_;
}

LogIndex HistoryLog::oldest_ends_at() const {
    CHECK(!empty());
    return segments_.empty() ? pages_.front()->last : segments_.front().last;
}

LogIndex HistoryLog::drop_oldest() {
    const LogIndex last = oldest_ends_at();
    if (segments_.empty()) {
        CHECK(first_in_memory_ == first_unassigned_, "every earlier page is in a segment");
        bytes_ -= pages_.front()->bytes;
        unassigned_bytes_ -= pages_.front()->bytes;
        before_unassigned_ = last;
        release_pages_before(++first_unassigned_);
        tail_.open = tail_.open && !pages_.empty();
    } else {
        bytes_ -= segments_.front().bytes;
        files_.drop(segments_.front());
        release_pages_before(segments_.front().end_page);
        segments_.pop_front();
        removal_due_ = true;
    }
    return last;
}

LogIndex HistoryLog::drop_before(std::uint64_t page) {
    LogIndex last;
    while (!segments_.empty() && segments_.front().end_page <= page) last = drop_oldest();
    return last;
}

void HistoryLog::release_pages_before(std::uint64_t page) {
    for (; first_in_memory_ < page; ++first_in_memory_) {
        memory_bytes_ -= pages_.front()->bytes;
        closed_gap_bytes_ -= std::min(closed_gap_bytes_, pages_.front()->bytes);
        pages_.pop_front();
    }
}

// ---- reading

std::optional<std::uint64_t> HistoryLog::changes_in_memory(const ChangePosition& from,
                                                           std::uint64_t most) const {
    std::uint64_t changes = 0;
    // Returns true if older pages do not matter.
    const auto count_changes = [&](const Pages& pages) {
        for (auto page = pages.rbegin(); page != pages.rend(); ++page) {
            if ((*page)->last < from.revision) return true;
            changes += (*page)->key_hashes.size();
            if ((*page)->start <= from || changes > most) return true;
        }
        return false;
    };
    if ((gap_ && count_changes(gap_->pages)) || count_changes(pages_)) return changes;
    const auto stored = std::ranges::find_if(
        segments_.rbegin(), segments_.rend(),
        [&](const SegmentInfo& segment) { return segment.end_page <= first_in_memory_; });
    if (stored != segments_.rend() && stored->last >= from.revision) return std::nullopt;
    return changes;
}

HistoryView HistoryLog::view(LogIndex from) const {
    HistoryView view;
    for (auto segment = std::ranges::lower_bound(segments_, from, {}, &SegmentInfo::last);
         segment != segments_.end() && segment->end_page <= first_in_memory_; ++segment)
        view.segments.push_back(*segment);
    // Returns the number of pages that it has added.
    const auto add = [&](const Pages& pages, const Tail& tail) {
        const auto first =
            std::ranges::lower_bound(pages, from, {}, [](const auto& page) { return page->last; });
        view.pages.insert(view.pages.end(), first, pages.end());
        if (tail.open && first != pages.end())
            view.pages.back() = std::make_shared<HistoryPage>(*pages.back());
        return static_cast<std::size_t>(pages.end() - first);
    };
    add(pages_, tail_);
    if (gap_) {
        view.gap = static_cast<const HistoryGap&>(*gap_);
        view.pages_after_gap = add(gap_->pages, gap_->tail);
    }
    return view;
}

// ---- writing

std::uint64_t HistoryLog::seal() {
    CHECK(!gap_, "a flush holds whole revisions");
    tail_.open = false;
    return sealed_ = end_page();
}

bool HistoryLog::wants_write() const {
    const std::uint64_t complete = unassigned_bytes_ - (tail_.open ? pages_.back()->bytes : 0);
    return removal_due_ || space_check_due_ || (complete > 0 && complete >= write_bytes_);
}

std::shared_ptr<HistoryWrite> HistoryLog::begin_write(bool sealed_only) {
    auto write = std::make_shared<HistoryWrite>();
    if (std::exchange(removal_due_, false) || !cleaned_)
        write->obsolete_through =
            segments_.empty() ? first_unassigned_ : segments_.front().begin_page;
    if (!cleaned_) write->stale_after = first_unassigned_;
    space_check_due_ = false;
    for (const SegmentInfo& segment : segments_) write->kept.push_back(segment.end_page);
    while (first_unassigned_ < sealed_) write->added.push_back(next_segment(sealed_));
    // A write that is due for another reason leaves a small rest, so that segments stay large.
    const std::uint64_t complete = end_page() - (tail_.open ? 1 : 0);
    if (!sealed_only && unassigned_bytes_ >= write_bytes_)
        while (first_unassigned_ < complete && unassigned_bytes_ >= segment_bytes_)
            write->added.push_back(next_segment(complete));
    write->file_bytes = files_.bytes_by_last_segment();
    if (files_.bytes() > 0) write->freed_soon = files_.unneeded_bytes();
    return write;
}

// `begin_page` is the first page of the segment that follows all others.
std::uint64_t HistoryLog::first_page_in_reach(std::uint64_t begin_page) const {
    std::uint64_t bytes = 0;
    for (auto segment = segments_.rbegin(); segment != segments_.rend(); ++segment) {
        bytes += segment->bytes + segment->referenced;
        if (bytes > reach_bytes_) break;
        begin_page = segment->begin_page;
    }
    return begin_page;
}

// Assigns pages before `end` to a new segment, until that has its size.
NewSegment HistoryLog::next_segment(std::uint64_t end) {
    NewSegment segment;
    SegmentInfo& info = segment.info;
    info.begin_page = first_unassigned_;
    do {
        segment.pages.push_back(pages_[first_unassigned_++ - first_in_memory_]);
        info.bytes += segment.pages.back()->bytes;
    } while (first_unassigned_ < end && info.bytes < segment_bytes_);
    info.end_page = first_unassigned_;
    info.start = segment.pages.front()->start;
    info.last = segment.pages.back()->last;
    info.previous = std::exchange(before_unassigned_, info.last);
    unassigned_bytes_ -= info.bytes;
    files_.add(segment, first_page_in_reach(info.begin_page));
    info.bytes -= info.referenced;
    bytes_ -= info.referenced;
    segments_.push_back(info);
    return segment;
}

LogIndex HistoryLog::end_write(const HistoryWrite& write) {
    if (!write.added.empty()) release_pages_before(write.added.back().info.end_page);
    const bool was_due = removal_due_;
    const LogIndex lost = drop_before(write.given_up);
    removal_due_ = was_due;
    if (write.removed)
        files_.removed_through(std::max(write.obsolete_through.value_or(0), write.given_up));
    // A removal that failed is repeated by the next flush. Repeating it at once would fail again.
    cleaned_ = write.removed && (cleaned_ || write.stale_after);
    return lost;
}

HistoryLog::Opened HistoryLog::open(SegmentSource& source, std::uint64_t end_page, LogIndex last,
                                    LogIndex first) {
    CHECK(empty(), "a log is opened once");
    first_in_memory_ = first_unassigned_ = sealed_ = end_page;
    tail_ = {{last}};
    before_unassigned_ = last;
    LogIndex missing = last;
    // Returns false if the segment that ends at `end_page` does not continue the history.
    const auto load_segment = [&] {
        const std::optional<HistorySegmentHeader> header = read_segment_header(source, end_page);
        if (!header || header->info.last != missing) return false;
        files_.load(*header);
        const SegmentInfo& info = segments_.emplace_front(header->info);
        bytes_ += info.bytes;
        end_page = info.begin_page;
        missing = info.previous;
        return true;
    };
    std::optional<HistoryDamaged> damage = history_damage_in([&] {
        while (missing > first && within_segment(end_page, load_segment)) continue;
    });
    removal_due_ = damage.has_value();
    return {std::max(first, missing), std::move(damage)};
}

}  // namespace raftbus
