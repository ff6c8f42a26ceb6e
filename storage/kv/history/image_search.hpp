// SPDX-License-Identifier: MPL-2.0
// image_search: finds what the keys of a range held at a past revision, for those keys that have
// changed since. Such an image is the value that the key's first later change has replaced.
//
// The search goes through the history from the oldest change to the newest, so it can continue when
// further changes have been applied. Its memory is bounded: at the bound it shortens the range.
//
// Owns: the images, and the range for which they are complete. Must not know: the present state.
#pragma once

#include <map>

#include "messages/local/reads.hpp"
#include "storage/kv/history/history_view.hpp"
#include "storage/kv/key_interval.hpp"

namespace raftbus {

class ImageSearch {
public:
    // The place of a change's record in a segment.
    struct RecordPlace {
        std::uint64_t segment = 0, revision = 0, page = 0, offset = 0;
    };
    struct Image {
        SharedBytes value;           // For keys only, it is empty or the value's checksum.
        std::uint64_t revision = 0;  // 0 means that the key was absent.
        KeyOrigin origin = {};       // A query for keys only has these two if it asks for versions.
        std::uint64_t lease = 0;
        // The place of a large value. It is null again when advance() has returned true.
        std::shared_ptr<HistoryValue> unread = {};
        // If it is set, only the revision is known. It is also reset when advance() returns true.
        std::optional<RecordPlace> record = {};
        std::uint64_t value_bytes = 0;  // It is known together with `origin`, also for keys only.

        std::uint64_t size() const { return unread ? unread->ref.size : value.size(); }
    };
    using Images = std::map<std::string, Image, std::less<>>;
    static constexpr std::uint64_t kImagesMax = 4'096;

    // Searches for the first `query.limit` + 1 images of keys that existed, or fewer if they have
    // `query.bytes_max`. The range always keeps at least one changed key.
    ImageSearch(const ScanQuery& query, LogIndex as_of);
    static ImageSearch of_key(std::string_view key, LogIndex as_of);

    // Examines the view from next() on. Each segment takes one from `segments_left`, and with 0
    // the disk is not read. Returns true if the end of the view was reached. Throws SegmentMissing
    // or StateDamaged.
    bool advance(const HistoryView& view, SegmentSource& source, std::uint64_t& segments_left);
    // Returns the position of the first change that was not examined.
    const ChangePosition& next() const { return next_; }
    // Returns true if no later change can alter the result.
    bool settled() const { return key_hash_ && !images_.empty(); }

    const Images& images() const { return images_; }
    std::uint64_t bytes() const { return bytes_; }
    // Returns the keys for which the images are complete; and whether the query has further keys.
    const KeyInterval& range() const { return range_; }
    bool shortened() const { return range_.start != whole_.start || range_.end != whole_.end; }
    // If `rest` is what remains of this search's query and begins inside range(), this drops the
    // images before it and returns true.
    bool continue_with(const ScanQuery& rest, LogIndex as_of);

private:
    void search_page(const HistoryPage& page);
    void search_forward(SegmentReader& reader);
    void search_backward(SegmentReader& reader);
    void take(SegmentReader& reader, const IndexEntry& entry);
    Image image_of(const ChangeRecord& change) const;
    void add(std::string_view key, Image image);
    void enforce_limits();
    bool read_records(SegmentSource& source, bool may_read);
    bool read_values(SegmentSource& source, bool may_read);
    void remove(Images::iterator image);

    ScanQuery query_;
    LogIndex as_of_;
    KeyInterval whole_, range_;
    std::optional<std::uint32_t> key_hash_;  // It is set if the range is a single key.
    ChangePosition next_;
    Images images_;
    std::uint64_t existing_ = 0, bytes_ = 0;  // The images with a revision, and the bytes of all.
    bool may_lack_values_ = false;            // If it is false, no image has `record` or `unread`.
};

}  // namespace raftbus
