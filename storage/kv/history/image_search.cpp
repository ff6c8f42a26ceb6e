// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/history/image_search.hpp"

#include <algorithm>

#include "base/crc32c.hpp"
#include "storage/kv/value_checksum.hpp"

namespace raftbus {

ImageSearch::ImageSearch(const ScanQuery& query, LogIndex as_of)
    : query_(query),
      as_of_(as_of),
      whole_(KeyInterval::of(query)),
      range_(whole_),
      next_{as_of.next()} {}

ImageSearch ImageSearch::of_key(std::string_view key, LogIndex as_of) {
    ImageSearch search(KeyInterval::of_key(key).query(), as_of);
    search.key_hash_ = crc32c(key);
    return search;
}

bool ImageSearch::advance(const HistoryView& view, SegmentSource& source,
                          std::uint64_t& segments_left) {
    for (std::size_t i = view.segment_at(next_); i < view.segments.size() && !settled(); ++i) {
        if (segments_left == 0) return false;
        --segments_left;
        SegmentReader reader(source, view.segments[i].end_page);
        query_.reverse ? search_backward(reader) : search_forward(reader);
        next_ = view.end_of_segment(i);
    }
    const bool stops_at_gap = view.gap && view.gap->keys.overlaps(whole_);
    const std::size_t end = view.pages.size() - (stops_at_gap ? view.pages_after_gap : 0);
    for (std::size_t i = view.page_at(next_); i < end && !settled(); ++i)
        search_page(*view.pages[i]);
    next_ = stops_at_gap ? ChangePosition{view.gap->revision} : view.end;
    if (may_lack_values_)
        may_lack_values_ =
            !read_records(source, segments_left > 0) || !read_values(source, segments_left > 0);
    return !may_lack_values_;
}

// Records and values are read last, because the search drops most of the images that it finds. The
// records are read in groups, in the order of the query, so that few beyond the limit of bytes are
// read. Within a group they are read in the order of their places, so that each page is read once.
bool ImageSearch::read_records(SegmentSource& source, bool may_read) {
    constexpr std::size_t kGroupGrowth = 8;
    std::vector<std::pair<RecordPlace, std::string>> records;
    for (const auto& [key, image] : images_)
        if (image.record) records.emplace_back(*image.record, key);
    if (records.empty() || !may_read) return records.empty();
    if (query_.reverse) std::ranges::reverse(records);
    const auto page_of = [](const auto& record) {
        return std::pair(record.first.segment, record.first.page);
    };
    for (std::size_t begin = 1; begin < records.size(); begin *= kGroupGrowth) {
        const std::size_t end = std::min(begin * kGroupGrowth, records.size());
        std::ranges::stable_sort(std::span(records).subspan(begin, end - begin), {}, page_of);
    }
    std::optional<SegmentReader> reader;
    for (const auto& [place, key] : records) {
        const auto found = images_.find(key);
        if (found == images_.end()) continue;
        if (!reader || reader->segment() != place.segment) reader.emplace(source, place.segment);
        found->second =
            image_of(reader->record_of({key, place.revision, place.page, place.offset}));
        bytes_ += found->second.size();
        enforce_limits();
    }
    return true;
}

bool ImageSearch::read_values(SegmentSource& source, bool may_read) {
    std::vector<HistoryValue*> unread;
    for (const auto& [key, image] : images_)
        if (image.unread) unread.push_back(image.unread.get());
    if (unread.empty() || !may_read) return unread.empty();
    source.load(std::move(unread));
    for (auto& [key, image] : images_)
        if (image.unread) image.value = std::exchange(image.unread, nullptr)->bytes;
    return true;
}

void ImageSearch::search_page(const HistoryPage& page) {
    if (key_hash_ && !std::ranges::contains(page.key_hashes, *key_hash_)) return;
    page.each([&](const ChangeRecord& change, std::size_t) {
        if (change.revision > as_of_.value && range_.contains(change.key) &&
            !images_.contains(change.key))
            add(change.key, image_of(change));
        return true;
    });
}

void ImageSearch::search_forward(SegmentReader& reader) {
    std::string key = range_.start;
    for (std::uint64_t revision = as_of_.next().value;;) {
        const std::optional<IndexEntry> entry = reader.seek({key, revision}).next;
        if (!entry || !range_.contains(entry->key)) return;
        key = entry->key;
        const bool later = entry->revision > as_of_.value;
        if (later) take(reader, *entry);
        if (settled()) return;
        revision = later ? UINT64_MAX : as_of_.next().value;
    }
}

void ImageSearch::search_backward(SegmentReader& reader) {
    std::optional<IndexEntry> newest =
        range_.end ? reader.seek({*range_.end}).previous : reader.last();
    for (std::string key; newest && range_.contains(newest->key);
         newest = reader.seek({key}).previous) {
        key = newest->key;
        if (newest->revision > as_of_.value)
            take(reader, reader.seek({key, as_of_.next().value}).next.value());
    }
}

// `entry` is the segment's first change of its key after the revision.
void ImageSearch::take(SegmentReader& reader, const IndexEntry& entry) {
    if (images_.contains(entry.key)) return;
    const bool needs_record = entry.replaced != 0 && (!query_.keys_only || query_.with_version);
    if (!needs_record)
        add(entry.key, {.revision = entry.replaced});
    else if (key_hash_)
        add(entry.key, image_of(reader.record_of(entry)));
    else
        add(entry.key,
            {.revision = entry.replaced,
             .record = RecordPlace{reader.segment(), entry.revision, entry.page, entry.offset}});
}

ImageSearch::Image ImageSearch::image_of(const ChangeRecord& change) const {
    const KvFound before = change.before.value_or(KvFound());
    std::string checksum;
    if (query_.with_crc) {
        const HistoryValue* const large = change.unread_before;
        checksum = (large ? ValueChecksum{large->ref.size, large->ref.crc}
                          : ValueChecksum::of(before.value))
                       .encode();
    }
    const std::string_view value = query_.keys_only ? checksum : before.value;
    Image image{SharedBytes::copy(value), before.revision, before.origin, before.lease};
    image.value_bytes = change.unread_before ? change.unread_before->ref.size : before.size();
    if (change.unread_before && !query_.keys_only)
        image.unread = std::make_shared<HistoryValue>(*change.unread_before);
    return image;
}

void ImageSearch::add(std::string_view key, Image image) {
    if (image.record || image.unread) may_lack_values_ = true;
    existing_ += image.revision != 0;
    bytes_ += key.size() + image.size();
    images_.emplace(key, std::move(image));
    enforce_limits();
}

void ImageSearch::enforce_limits() {
    while (images_.size() > 1 && (images_.size() > kImagesMax || bytes_ > query_.bytes_max ||
                                  (existing_ > 0 && existing_ - 1 > query_.limit))) {
        const auto last = query_.reverse ? images_.begin() : std::prev(images_.end());
        if (query_.reverse)
            range_.start = successor(last->first);
        else
            range_.end = last->first;
        remove(last);
    }
}

void ImageSearch::remove(Images::iterator image) {
    existing_ -= image->second.revision != 0;
    bytes_ -= image->first.size() + image->second.size();
    images_.erase(image);
}

bool ImageSearch::continue_with(const ScanQuery& rest, LogIndex as_of) {
    if (as_of != as_of_ || rest.reverse != query_.reverse || rest.keys_only != query_.keys_only ||
        rest.with_version != query_.with_version || rest.with_crc != query_.with_crc)
        return false;
    const KeyInterval wanted = KeyInterval::of(rest);
    const bool same_end = rest.reverse ? wanted.start == whole_.start : wanted.end == whole_.end;
    const KeyInterval covered = rest.reverse ? KeyInterval{range_.start, wanted.end}
                                             : KeyInterval{wanted.start, range_.end};
    if (!same_end || !range_.contains(covered) || !covered.contains(covered.start)) return false;
    whole_ = wanted;
    range_ = covered;
    while (!images_.empty()) {
        const auto first = rest.reverse ? std::prev(images_.end()) : images_.begin();
        if (range_.contains(first->first)) break;
        remove(first);
    }
    return true;
}

}  // namespace raftbus
