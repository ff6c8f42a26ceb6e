// SPDX-License-Identifier: MPL-2.0
// writer: the end of the log, where records are staged and written.
//
// Owns: the segment that is being written and the blank ones that follow it; where each record is
// placed. Must not know: what the records say.
//
// A group is what one sync() writes. A group that does not fit into its segment continues in the
// next one, which is written only after the older one is durable: so only the last segment can be
// torn.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "storage/disk/disk.hpp"
#include "storage/log/format.hpp"
#include "storage/log/log.hpp"

namespace raftbus {

// The last part of each segment is closed to clients' batches, so that a full disk stops neither
// elections nor truncations: about a thousand hard states fit there. Half of it is open to the
// batches that leaders need before they can answer reads.
inline constexpr std::uint64_t kReserveBytesMax = 64 << 10;

// What a segment needs to know of those before it.
struct SegmentStart {
    std::uint64_t number = 0;
    // The last entry of the log that is in older segments: the log's end when this one was begun,
    // or less if the log was truncated to there since.
    EntryId before;
    std::uint64_t bytes = 0;                            // of the file
    std::map<std::uint64_t, BodyFile> sideloaded = {};  // by the offsets of their records

    std::uint64_t sideloaded_bytes() const {
        std::uint64_t sum = 0;
        for (const auto& [offset, file] : sideloaded) sum += file.bytes;
        return sum;
    }
    void truncate_after(EntryId last) {
        if (last.index < before.index) before = last;
    }
};

// Where the log ends, as recovery found it.
struct LogEnd {
    std::uint64_t segment = 0;
    std::unique_ptr<DiskFile> file;     // of that segment
    std::uint64_t offset = 0;           // after its last record; everything before is durable
    bool sealed = false;                // its last record is a seal
    std::deque<SegmentStart> segments;  // all that hold records; `segment` is the last of them
    // Numbers of the segments that follow it and hold no records yet: zeros, or recycled files.
    std::deque<std::uint64_t> blanks;
};

class LogWriter {
public:
    // The log before a record. If the record begins a segment, its header stores this.
    struct Before {
        EntryId last;
        HardState hard_state;
    };
    struct Place {
        std::uint64_t segment = 0;
        std::uint64_t offset = 0;
        std::uint64_t bytes = 0;  // of the record
        std::uint64_t body = 0;   // where that begins in the record
    };

    LogWriter(Disk& disk, const LogOptions& options, LogEnd end);

    // On which part of the disk's reserve a new segment may draw (see DiskRoom).
    enum class Claim : std::uint8_t { none, ordinary, essential };
    using ClaimOf = std::function<Claim()>;  // is called only when the disk is full

    // Makes sure that the records can be placed, one after the other; creates segments if needed.
    // False if the disk has no room for them.
    bool make_room(const std::vector<RecordParts>& records, const ClaimOf& claim);
    // Ends the current segment: the next record begins a new one. False if the disk has no room.
    bool begin_segment(const Before& before, Claim claim);
    // True if the log is nearly full, and ending the current segment would return its space.
    bool holds_idle_segment();
    // Stages a record for which make_room() has made room. The body is kept until sync() returns.
    Place place(RecordParts record, const Before& before);
    bool staged() const { return !open_.front().gathered.empty(); }

    // All segments that hold records, oldest first.
    const std::deque<SegmentStart>& segments() const { return segments_; }
    // A record that was placed truncates the log, which now ends with `last`.
    void truncate_after(EntryId last);
    // Removes the oldest segment, which is not being written to (CHECKed). A recycled file
    // may become a later segment. One that the state refers to becomes a value file instead.
    void remove_oldest(OldFile file);

    // See Log.
    void sync();
    void seal();
    LogRoom room();

private:
    struct OpenSegment {
        SegmentId id;
        std::unique_ptr<DiskFile> file;
        std::uint64_t bytes = 0;
        std::uint64_t durable_end = 0;      // everything before was synced
        std::uint64_t written_end = 0;      // > durable_end after a seal
        std::uint64_t end = 0;              // with what is staged
        std::string header;                 // staged too, if the segment is new
        std::vector<RecordParts> gathered;  // to be written from written_end on
    };
    struct Blank {
        Blank(std::uint64_t blank_number, std::unique_ptr<DiskFile> blank_file);
        std::uint64_t number;
        std::unique_ptr<DiskFile> file;
        std::uint64_t bytes;
        bool recycled;  // it holds the bytes of an older segment
    };

    std::uint64_t limit(const RecordParts& record, std::uint64_t segment_bytes) const;
    std::uint64_t next_blank() const;
    bool nearly_full();
    std::uint64_t overhead() const;
    bool add_blank(std::uint64_t for_record_bytes, const ClaimOf& claim);
    std::unique_ptr<DiskFile> borrow_segment(const std::string& name, std::uint64_t needed,
                                             Claim claim);
    void roll(const Before& before);
    static void gather(OpenSegment& segment, RecordParts record);
    void write(OpenSegment& segment);

    Disk& disk_;
    const LogOptions options_;
    const std::uint64_t reserve_;
    // The last one is being written to; those before it are full and not yet synced.
    std::deque<OpenSegment> open_;
    std::deque<Blank> blanks_;  // in order of number
    std::deque<SegmentStart> segments_;
    std::uint64_t bytes_ = 0, syncs_ = 0;  // since the last segment was begun
    // The disk had ample room when it was last measured: this much may be written before it is
    // measured again.
    std::uint64_t unmeasured_bytes_ = 0;
    bool sealed_;  // nothing was written since the last seal
};

}  // namespace raftbus
