// SPDX-License-Identifier: MPL-2.0
// segment: consecutive pages of the history on disk, with an index by key.
//
// The index is a B-tree that is built once. An entry of an inner node repeats the last entry of its
// child, so one descent finds both neighbours of a key.
//
// Owns: the blocks of a segment, which format.md in this folder describes. Must not know: which
// segments exist, and how blocks are stored.
#pragma once

#include <deque>
#include <set>
#include <tuple>

#include "storage/kv/history/history_page.hpp"
#include "storage/kv/history/segment_store.hpp"

namespace raftbus {

// The header of a segment. A node keeps nothing else of a stored segment in memory.
struct SegmentInfo {
    // Pages are numbered through the whole history. `end_page` is exclusive, and is also the
    // segment's number, so each segment names its predecessor.
    std::uint64_t begin_page = 0, end_page = 0;
    LogIndex previous;             // The revision of the last change before this segment.
    ChangePosition start;          // The position of the first record.
    LogIndex last;                 // The revision of the last record.
    std::uint64_t bytes = 0;       // The size of the segment without the referenced values.
    std::uint64_t referenced = 0;  // The size of the values that stay in value files.
};
struct HistorySegmentHeader {
    SegmentInfo info;
    std::set<FileNumber> files = {};  // The files of the referenced values.
};

// A segment that is not written yet.
struct NewSegment {
    SegmentInfo info;
    std::vector<SharedPage> pages;
    std::set<FileNumber> files;  // The values of these files are not copied into the segment.
};

// Reads the old values that the segment copies. Returns false if the disk is full.
bool write_segment(SegmentStore& store, const NewSegment& segment);

// The next three functions throw StateDamaged.
// Returns nullopt if the segment does not exist.
std::optional<HistorySegmentHeader> read_segment_header(SegmentSource& source,
                                                        std::uint64_t segment);
// Returns the values that the pages of an existing segment omit, in order.
std::vector<HistoryValue> referenced_values(SegmentSource& source, const SegmentInfo& info);
// Replaces a segment after `change` has seen each of those values in that order. The function must
// either set the value's bytes, which are then copied into the segment, or give it a new place.
// Returns false if the disk is full; the segment may then be gone.
bool rewrite_segment(SegmentStore& store, SegmentInfo info,
                     const std::function<void(HistoryValue&)>& change);

struct IndexEntry {
    std::string_view key;
    std::uint64_t revision = 0;
    std::uint64_t page = 0, offset = 0;  // The place of the record. Pages count from 0 here.
    std::uint64_t replaced = 0;          // The revision of the replaced value; 0 if there was none.

    auto order() const { return std::tie(key, revision, page, offset); }
};

// Reads one segment. All methods throw SegmentMissing or StateDamaged.
class SegmentReader {
public:
    SegmentReader(SegmentSource& source, std::uint64_t segment)
        : source_(source), segment_(segment) {}

    std::uint64_t segment() const { return segment_; }

    // The last entry before a target, and the first entry that is not before it.
    struct Neighbours {
        std::optional<IndexEntry> previous, next;
    };
    // The keys of the result are valid until the next call. `target` must not point to them.
    Neighbours seek(const IndexEntry& target);
    // Returns the last entry, with the same validity.
    IndexEntry last();
    // The record is valid until the next call.
    ChangeRecord record_of(const IndexEntry& entry);

    // Returns the position of each page's first record.
    std::vector<ChangePosition> page_starts();
    HistoryPage page(std::uint64_t number);

private:
    struct Node {
        std::uint64_t block = 0;  // 0 means that nothing is loaded.
        std::string bytes;
        std::vector<IndexEntry> entries;      // There is at least one. The keys point into `bytes`.
        std::vector<std::uint64_t> children;  // The block of each entry's child; empty in a leaf.
    };
    std::string block(std::uint64_t number);
    const Node& node(std::size_t depth, std::uint64_t number);

    SegmentSource& source_;
    const std::uint64_t segment_;
    std::deque<Node> path_;  // The nodes of the last descent, from the root.
    std::optional<std::uint64_t> page_number_;
    HistoryPage page_;  // The page that record_of() has read last.
};

}  // namespace raftbus
