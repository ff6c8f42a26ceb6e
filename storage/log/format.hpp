// SPDX-License-Identifier: MPL-2.0
// format: the bytes of a log segment. storage/log/layout.md describes them, and a test compares
// the two.
//
// Owns: the segment header and the record, their checksums and payloads. All integers are little
// endian. Must not know: files, recovery, which record follows which.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "messages/raft/batch.hpp"
#include "storage/log/log.hpp"

namespace raftbus {

inline constexpr std::string_view kSegmentMagic = "RAFTBUSL";
inline constexpr std::uint32_t kLogFormatVersion = 1;
inline constexpr std::size_t kSegmentHeaderBytes = 72;
inline constexpr std::size_t kRecordHeaderBytes = 16;
inline constexpr std::size_t kRecordAlignment = 8;  // of every record's first byte in the segment
inline constexpr std::uint64_t kRecordPayloadMax = 1U << 30;
inline constexpr std::uint64_t kSegmentBytesMin = 1024;
inline constexpr std::uint64_t kSegmentBytesMax = 1ULL << 32;  // offsets are 32 bits

static_assert(kSegmentHeaderBytes % kRecordAlignment == 0);
static_assert(kRecordHeaderBytes % kRecordAlignment == 0);

enum class RecordKind : std::uint8_t {
    batch = 1,       // the header's length, the header, the body
    hard_state = 2,  // term and vote
    truncate = 3,    // an index: the log is truncated from there on
    seal = 4,        // empty: everything before it was durable when it was written
    end = 5,         // empty: the segment ends here, the log continues in the next one
    restart = 6,     // a snapshot's last entry: the log is emptied, and continues after it
};

constexpr std::uint64_t aligned(std::uint64_t bytes) {
    return (bytes + kRecordAlignment - 1) / kRecordAlignment * kRecordAlignment;
}
// The size of a record in the segment, with header and padding.
constexpr std::uint64_t record_bytes(std::uint64_t payload_bytes) {
    return kRecordHeaderBytes + aligned(payload_bytes);
}

// The file that a record belongs to. Mixed into its checksum together with its offset, so that a
// block from another node, file or place is never taken for this one's.
struct SegmentId {
    std::uint64_t identity = 0;  // LogOptions::identity
    std::uint64_t number = 0;    // from 1
    bool operator==(const SegmentId&) const = default;
};

// The first bytes of a segment.
struct SegmentHeader {
    SegmentId id;
    std::uint64_t bytes = 0;  // the file's size
    // The file was an older segment, and its bytes follow the records, not zeros.
    bool recycled = false;
    EntryId before;  // the log's last entry when the segment was begun
    // The newest one saved by then, so that older segments need not be kept for it.
    HardState hard_state;
    bool operator==(const SegmentHeader&) const = default;
};

// Exactly kSegmentHeaderBytes.
std::string encode_segment_header(const SegmentHeader& header);
// nullopt if the bytes are not a whole header. An error if they are one of another format version.
Result<std::optional<SegmentHeader>> decode_segment_header(std::string_view bytes);

// A record that passed its checksum. Views the bytes that it was parsed from.
struct RecordView {
    RecordKind kind = RecordKind::batch;
    // Everything before this offset was durable when the record was written.
    std::uint64_t group_start = 0;
    std::string_view payload;
    std::uint64_t bytes = 0;  // with header and padding
};

// The record at the beginning of `bytes`, which start at `offset` of the segment. nullopt if there
// is no valid one.
std::optional<RecordView> parse_record(std::string_view bytes, const SegmentId& id,
                                       std::uint64_t offset);
// True if the bytes begin with an intact record of a kind that this release does not know.
bool is_newer_record(std::string_view bytes, const SegmentId& id, std::uint64_t offset);

// The file that holds the body of a batch in place of its record.
struct BodyFile {
    std::uint64_t number = 0;  // of a value file; 0: the body is in the record
    std::uint32_t bytes = 0;
};

// A record to be written: `head` + `body` + padding.
struct RecordParts {
    std::string head;  // kRecordHeaderBytes for the header, then the payload up to the body
    SharedBytes body;
    std::uint32_t body_crc = 0;
    RecordKind kind = RecordKind::batch;
    // A batch of the leader's, not of a client: its first entry, its time, or a configuration.
    bool small_batch = false;
    bool has_filler = false;
    BodyFile sideloaded;

    std::uint64_t payload_bytes() const { return head.size() - kRecordHeaderBytes + body.size(); }
    std::uint64_t bytes() const { return record_bytes(payload_bytes()); }
    // A view of the zeros that follow the body.
    std::string_view padding() const;
};

RecordParts make_batch_record(const Batch& batch, BodyFile sideloaded = {});
// Gives the header of a batch record a filler, of as many bytes as align_body() may need.
void add_filler(RecordParts& record);
// Shortens the filler, if there is one, so that the body of the record at `offset` is as far into a
// block on disk as it is in memory. A direct write then needs no copy of it.
void align_body(RecordParts& record, std::uint64_t offset);
RecordParts make_hard_state_record(const HardState& hard_state);
RecordParts make_truncate_record(LogIndex from);
RecordParts make_seal_record();
RecordParts make_end_record();
RecordParts make_restart_record(EntryId after);
// Fills in the header of a record, once its place is known.
void finish_record(RecordParts& record, const SegmentId& id, std::uint64_t offset,
                   std::uint64_t group_start);

struct BatchView {
    BatchHeader header;
    std::string_view body;
    BodyFile sideloaded = {};
};
Result<BatchView> parse_batch(std::string_view payload);
Result<HardState> parse_hard_state(std::string_view payload);
Result<LogIndex> parse_truncate(std::string_view payload);
Result<EntryId> parse_restart(std::string_view payload);

// "seg-000000000000001a"
std::string segment_name(std::uint64_t number);
// nullopt if it is not the name of a segment.
std::optional<std::uint64_t> segment_number(std::string_view name);

// The offset after the last byte that is not zero.
inline std::size_t used_bytes(std::string_view bytes) {
    const std::size_t last = bytes.find_last_not_of('\0');
    return last == std::string_view::npos ? 0 : last + 1;
}

}  // namespace raftbus
