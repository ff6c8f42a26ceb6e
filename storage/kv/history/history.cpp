// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/history/history.hpp"

#include <algorithm>
#include <utility>

#include "storage/kv/table.hpp"

namespace raftbus {
namespace {

constexpr std::uint64_t kHistoryFormat = 1;

}  // namespace

// ---- recording

void KvHistory::limit(const HistoryLimits& limits, LogIndex applied) {
    limits_ = limits;
    log_.fit(limits.on() ? limits.bytes : kHeldBytes);
    if (!enabled_ || !limits.on()) {
        complete_after_ = unchanged_since(applied);
        begin_at(holds_.oldest_or(complete_after_));
        cut_ = {};
    }
    enabled_ = limits.on();
    enforce_size();
}

void KvHistory::add(const ChangeRecord& record, const ChangePlaces& places) {
    enforce_size();
    note_creation_or_deletion(record);
    marks_.add(LogIndex(record.revision), record.clock, keeps_newest_ ? limits_.revisions : 0);
    measure(LogIndex(record.revision), log_.append(record, places));
}

void KvHistory::add_to_gap(const ChangeRecord& record, const ChangePlaces& places) {
    enforce_size();
    if (record.revision <= first_.value) return;  // Nobody can read a revision that was dropped.
    note_creation_or_deletion(record);
    largest_.revision = LogIndex(record.revision);
    largest_.bytes += log_.append_to_gap(record, places);
}

void KvHistory::note_creation_or_deletion(const ChangeRecord& record) {
    const bool exists = record.event == KeyEvent::set;
    if (exists != record.before.has_value())
        creations_.add(record.key, LogIndex(record.revision), exists);
}

void KvHistory::measure(LogIndex revision, std::uint64_t bytes) {
    if (newest_.revision != revision) newest_ = {revision};
    newest_.bytes += bytes;
    if (newest_.bytes > largest_.bytes) largest_ = newest_;
}

void KvHistory::pin(const KeyInterval& keys, LogIndex as_of, Moment until) {
    pins_.add(keys, unchanged_since(as_of), until);
    holds_.hold(unchanged_since(as_of), until);
}

void KvHistory::release(Moment now) {
    pins_.release(now);
    holds_.release(pins_.empty() ? Moment::max() : now);
}

void KvHistory::trim(LogIndex applied, WallTime clock) {
    const LogIndex newest = unchanged_since(applied), oldest_held = holds_.oldest_or(newest);
    if (largest_.revision <= oldest_held) largest_ = {};
    if (!enabled_) return begin_at(oldest_held);
    LogIndex obsolete;
    if (limits_.revisions) obsolete = skipped_.count_back(newest, limits_.revisions);
    // Clients know the keys of that index by the revision of the preceding change.
    if (last_change_ && obsolete) obsolete = marks_.round_down(obsolete);
    const WallTime oldest(clock.value - static_cast<std::int64_t>(limits_.time_ms * 1'000));
    if (limits_.time_ms) obsolete = std::max(obsolete, marks_.older_than(oldest));
    if (keeps_newest_ && log_.last()) obsolete = std::min(obsolete, log_.last().previous());
    const LogIndex compacted = floor_ ? floor_.previous() : LogIndex();
    if (cut_.revision <= std::max(obsolete, compacted) || (limits_.time_ms && cut_.clock < oldest))
        cut_ = {};
    begin_at(std::min(obsolete, oldest_held));
    // The history begins no later than it must, so that it still shows whether a watch from below
    // the floor has missed a change.
    while (!log_.empty() && log_.oldest_ends_at() <= std::min(compacted, oldest_held))
        begin_at(log_.oldest_ends_at());
    enforce_size();
}

void KvHistory::begin_at(LogIndex first) {
    first_ = std::max(first_, first);
    marks_.forget_through(first_);
    skipped_.forget_through(first_);
    creations_.forget_through(first_);
    while (!log_.empty() && log_.oldest_ends_at() <= first_) log_.drop_oldest();
}

void KvHistory::enforce_size() {
    while (log_.segments() > kSegmentsMax) cut_at(log_.drop_oldest(), HistoryCut::segments);
    while ((limits_.bytes || !enabled_) && log_.bytes() > limits_.bytes) {
        const bool held = !holds_.empty() && log_.oldest_ends_at() > holds_.oldest_or({});
        const std::uint64_t excess_max = kHeldBytes + largest_.bytes + log_.files().vacated_bytes();
        if (held && log_.bytes() - limits_.bytes <= excess_max) return;
        cut_at(log_.drop_oldest(), HistoryCut::bytes);
    }
}

void KvHistory::cut_at(LogIndex revision, HistoryCut reason) {
    if (revision <= first_) return;
    const WallTime oldest = marks_.oldest();
    if (enabled_) cut_ = {reason, revision, std::max(oldest, marks_.forget_through(revision))};
    begin_at(revision);
}

// A reader may have noticed first that the segment was gone, and blamed the disk.
void KvHistory::cut_for(const HistoryDamaged& damage, LogIndex revision) {
    cut_at(revision, HistoryCut::damage);
    if (cut_.reason != HistoryCut::none && cut_.revision == revision)
        cut_.reason = HistoryCut::damage;
    damage_ = damage;
}

void KvHistory::give_up_damaged(const HistoryDamaged& damage, LogIndex applied) {
    const bool unwritten = damage.segment() == HistoryDamaged::kUnwritten;
    if (const LogIndex last =
            unwritten ? unchanged_since(applied) : log_.drop_before(damage.segment()))
        cut_for(damage, last);
    log_.remove_obsolete();  // Every snapshot fails for as long as the segment is on disk.
}

void KvHistory::forget_disk_cut() {
    if (cut_.reason == HistoryCut::disk) cut_ = {};
}

void KvHistory::keep_disk_cut(WallTime clock) {
    if (enabled_ && log_.empty() && log_.last()) cut_ = {HistoryCut::disk, first_, clock};
}

// ---- reading

HistoryView KvHistory::view(LogIndex from, LogIndex applied) const {
    CHECK(log_.last() <= applied, "a half-done batch is shown to nobody");
    HistoryView view = log_.view(from);
    view.first = std::min(first_, unchanged_since(applied));
    view.end = {applied.next()};
    return view;
}

void KvHistory::segment_missing(std::uint64_t segment) {
    cut_at(log_.drop_before(segment), HistoryCut::disk);
}

// ---- the disk

std::shared_ptr<HistoryWrite> KvHistory::begin_write() {
    return log_.wants_write() ? log_.begin_write(/*sealed_only=*/false) : nullptr;
}

void KvHistory::end_write(const HistoryWrite& write) {
    const LogIndex lost = log_.end_write(write);
    if (write.damage) return cut_for(*write.damage, lost);
    cut_at(lost, HistoryCut::disk);
}

void KvHistory::freeze(KvTable& table, LogIndex applied) {
    for (std::string& name : std::exchange(old_names_, {})) table.note(std::move(name), {});

    if (std::exchange(stored_, enabled_) && !enabled_) table.note(std::string(1, kSpace), {});
    if (!enabled_) return;
    const std::uint64_t end_page = log_.seal();
    // Earlier releases do not know that cause, and it says nothing about another node's disk.
    const Cut cut = cut_.reason == HistoryCut::damage ? Cut() : cut_;
    std::string record;
    for (const std::uint64_t number :
         {kHistoryFormat, applied.value, first(applied).value, values_after_.value, end_page,
          log_.last().value, static_cast<std::uint64_t>(cut.reason), cut.revision.value,
          static_cast<std::uint64_t>(cut.clock.value)})
        append_varint(record, number);
    marks_.append_to(record);
    skipped_.append_to(record);
    table.note(std::string(1, kSpace), std::move(record));
}

// Another release may have moved the state on and left the record as it was. The history then
// begins anew, and its segments are removed as stale ones.
bool KvHistory::load(std::string_view content, SegmentSource& source, LogIndex applied) {
    stored_ = true;
    creations_.forget_through(applied);
    VarintReader in(content);
    if (in.number() != kHistoryFormat || in.number() != applied.value) return in.ok();
    first_ = LogIndex(in.number());
    values_after_ = LogIndex(in.number());
    const std::uint64_t end_page = in.number(), last = in.number(), reason = in.number();
    cut_ = {static_cast<HistoryCut>(reason), LogIndex(in.number()),
            WallTime(static_cast<std::int64_t>(in.number()))};
    marks_.read_from(in);
    skipped_.read_from(in);
    if (!in.ok() || reason > static_cast<std::uint64_t>(HistoryCut::segments) ||
        last > applied.value)
        return false;
    enabled_ = true;
    // A compaction, a limit or a lack of space may have dropped segments since the flush. Their
    // absence does not show which of these it was, so only the recorded cause is reported.
    const HistoryLog::Opened opened = log_.open(source, end_page, LogIndex(last), first_);
    if (opened.damage) cut_for(*opened.damage, opened.first);
    begin_at(opened.first);
    return true;
}

std::vector<SegmentInfo> KvHistory::segments_with_references(std::string_view content,
                                                             SegmentSource& source,
                                                             LogIndex applied) {
    KvHistory history;
    if (!history.load(content, source, applied))
        throw StateDamaged("the state is damaged: its history cannot be read");
    if (history.damage_) throw HistoryDamaged(*history.damage_);
    std::vector<SegmentInfo> segments = history.log_.view({}).segments;
    std::erase_if(segments, [](const SegmentInfo& segment) { return segment.referenced == 0; });
    return segments;
}

// The old records are a header with the first and the last revision, and then the pages. Their
// changes become the newest part of the log, and are written as segments like any others.
bool KvHistory::load_old(std::string_view name, std::string_view content, LogIndex applied) {
    old_names_.emplace_back(name);
    creations_.forget_through(applied);
    VarintReader in(content);
    if (name.size() == 1) {
        const LogIndex first(in.number());
        takes_old_pages_ = in.number() == applied.value && !enabled_;
        if (!takes_old_pages_) return in.ok();
        enabled_ = true;
        first_ = first;
        values_after_ = applied;
        return in.ok();
    }
    const HistoryPage page{{}, std::string(takes_old_pages_ ? content : "")};
    return page.each([&](const ChangeRecord& record, std::size_t) {
        if (record.revision < log_.last().value || record.revision > applied.value) return false;
        if (record.revision > first_.value) add(record);
        return true;
    });
}

}  // namespace raftbus
