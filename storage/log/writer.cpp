// SPDX-License-Identifier: MPL-2.0
#include "storage/log/writer.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "storage/values/files.hpp"

namespace raftbus {
namespace {

constexpr std::uint64_t kEndRecordBytes = record_bytes(0);
constexpr std::uint64_t kHardStateRecordBytes = record_bytes(12);
constexpr std::uint64_t kRestartRecordBytes = record_bytes(16);
// Bytes per sync. From there on it costs more to write the blocks twice, with zeros first, than to
// write metadata with each sync: half as fast with 64 KiB values, and a tenth with 1 KiB
// (docs/reference/performance.md).
constexpr std::uint64_t kLargeSync = 48 << 10;
// More than a leader has outstanding: its uncommitted entries and one huge body.
constexpr std::uint64_t kAmpleBytes = 128 << 20;
constexpr std::uint64_t kMeasureEveryBytes = 1 << 20;
constexpr std::uint64_t kBorrowedSegmentBytesMax = 1 << 20;

static_assert(kReserveBytesMax / 2 >= 1'000 * kHardStateRecordBytes,
              "a full disk leaves room for about a thousand elections");
static_assert(kSegmentHeaderBytes + kRestartRecordBytes + kEndRecordBytes <= kSegmentBytesMin,
              "restart_after() needs no more than a new segment");
static_assert(kSegmentHeaderBytes + record_bytes(kRecordPayloadMax) + kReserveBytesMax +
                      kEndRecordBytes <=
                  kSegmentBytesMax,
              "the largest record fits into a segment of its own");

std::uint64_t reserve_for(std::uint64_t segment_bytes) {
    return std::min(kReserveBytesMax, segment_bytes / 8);
}

}  // namespace

LogWriter::LogWriter(Disk& disk, const LogOptions& options, LogEnd end)
    : disk_(disk),
      options_(options),
      reserve_(reserve_for(options.segment_bytes)),
      segments_(std::move(end.segments)),
      sealed_(end.sealed) {
    CHECK(options.segment_bytes >= kSegmentBytesMin);
    CHECK(options.segment_bytes <= kSegmentBytesMax);
    CHECK(end.file != nullptr, "judge_log() opens none: a log to write to is from recover_log()");
    CHECK(end.offset >= kSegmentHeaderBytes, "records follow the segment's header");
    CHECK(end.offset <= end.file->size(), "records end within their segment");
    CHECK(!segments_.empty());
    CHECK(segments_.back().number == end.segment, "the log is written at its end");
    if (options.values)
        for (const SegmentStart& segment : segments_) {
            options.values->add_segment(segment.number, segment.bytes);
            for (const auto& [offset, body] : segment.sideloaded)
                options.values->set_in_log(body.number, true);
        }
    OpenSegment current;
    current.id = {options.identity, end.segment};
    current.bytes = end.file->size();
    current.file = std::move(end.file);
    current.durable_end = current.written_end = current.end = end.offset;
    open_.push_back(std::move(current));
    for (std::uint64_t number : end.blanks) {
        CHECK(number == next_blank(), "segments are numbered without gaps");
        blanks_.push_back(Blank(number, disk.open(segment_name(number))));
    }
    if (blanks_.empty()) disk_.prepare_file(options_.segment_bytes, Blocks::written);
}

LogWriter::Blank::Blank(std::uint64_t blank_number, std::unique_ptr<DiskFile> blank_file)
    : number(blank_number),
      file(std::move(blank_file)),
      bytes(file->size()),
      recycled(file->read(0, kSegmentMagic.size()) == kSegmentMagic) {}

// The offset at which such a record must end in a segment of that size. Leaves room for the end
// record.
std::uint64_t LogWriter::limit(const RecordParts& record, std::uint64_t segment_bytes) const {
    const bool batch = record.kind == RecordKind::batch;
    const std::uint64_t reserve = !batch ? 0 : record.small_batch ? reserve_ / 2 : reserve_;
    const std::uint64_t kept = kEndRecordBytes + reserve;
    return segment_bytes > kept ? segment_bytes - kept : 0;
}

bool LogWriter::make_room(const std::vector<RecordParts>& records, const ClaimOf& claim) {
    std::uint64_t end = open_.back().end;
    std::uint64_t bytes = open_.back().bytes;
    std::size_t next = 0;  // of blanks_
    for (const RecordParts& record : records) {
        while (end + record.bytes() > limit(record, bytes)) {
            if (next == blanks_.size() && !add_blank(record.bytes(), claim)) return false;
            end = kSegmentHeaderBytes;
            bytes = blanks_[next++].bytes;
        }
        end += record.bytes();
    }
    return true;
}

bool LogWriter::nearly_full() {
    const OpenSegment& last = open_.back();
    const auto whole = [&](const Blank& blank) { return blank.bytes >= options_.segment_bytes; };
    return last.bytes - last.end < options_.segment_bytes / 2 &&
           std::ranges::none_of(blanks_, whole) && !disk_.has_room(options_.segment_bytes);
}

// The bytes of a segment that clients' batches cannot use.
std::uint64_t LogWriter::overhead() const {
    return kSegmentHeaderBytes + reserve_ + kEndRecordBytes;
}

// A batch that does not fit leaves the rest of its segment unused, so only half of the space in
// further segments is certain.
LogRoom LogWriter::room() {
    const bool nearly = nearly_full();
    if (!nearly && unmeasured_bytes_ > 0) return {};
    const auto usable = [&](std::uint64_t bytes) { return bytes - std::min(bytes, overhead()); };
    const DiskRoom disk = disk_.room();
    std::uint64_t room = usable(open_.back().bytes - open_.back().end + kSegmentHeaderBytes);
    for (const Blank& blank : blanks_) room = std::max(room, usable(blank.bytes));
    unmeasured_bytes_ = 0;
    if (nearly) return {true, std::max(room, usable(disk.essential / 2))};
    const std::uint64_t segments = disk.free / options_.segment_bytes;
    room = std::max(room, (segments + 1) / 2 * usable(options_.segment_bytes));
    if (room < kAmpleBytes) return {false, room};
    unmeasured_bytes_ = kMeasureEveryBytes;
    return {};
}

bool LogWriter::holds_idle_segment() {
    constexpr long kUnpinned = 2;  // the list of files, and the pin that is taken here
    const OpenSegment& last = open_.back();
    if (last.bytes < options_.segment_bytes || !nearly_full()) return false;
    if (options_.values && options_.values->pin(last.id.number).use_count() > kUnpinned)
        return false;
    return disk_.hold_reserve();  // otherwise the space would only refill the reserve
}

// The number of the segment after all that exist.
std::uint64_t LogWriter::next_blank() const {
    return (blanks_.empty() ? open_.back().id.number : blanks_.back().number) + 1;
}

bool LogWriter::add_blank(std::uint64_t for_record_bytes, const ClaimOf& claim) {
    const std::uint64_t number = next_blank();
    const std::string name = segment_name(number);
    const std::uint64_t needed = overhead() + for_record_bytes;
    std::unique_ptr<DiskFile> file =
        disk_.create_file(name, std::max(options_.segment_bytes, needed));
    if (!file) {
        unmeasured_bytes_ = 0;
        file = borrow_segment(name, needed, claim());
    }
    if (!file) return false;
    blanks_.push_back(Blank(number, std::move(file)));
    return true;
}

// The segment is small, so that the log stays nearly full and the reserve soon gets it back.
std::unique_ptr<DiskFile> LogWriter::borrow_segment(const std::string& name, std::uint64_t needed,
                                                    Claim claim) {
    if (claim == Claim::none) return nullptr;
    const DiskRoom room = disk_.room();
    const std::uint64_t most = claim == Claim::essential ? room.essential : room.ordinary;
    const std::uint64_t usual =
        std::min({options_.segment_bytes / 4, kBorrowedSegmentBytesMax, most / 2});
    const std::uint64_t bytes = aligned(std::max({usual, needed + reserve_, kSegmentBytesMin}));
    return bytes <= most ? disk_.create_from_reserve(name, bytes) : nullptr;
}

bool LogWriter::begin_segment(const Before& before, Claim claim) {
    if (blanks_.empty() && !add_blank(0, [claim] { return claim; })) return false;
    roll(before);
    return true;
}

void LogWriter::truncate_after(EntryId last) {
    for (SegmentStart& segment : segments_) segment.truncate_after(last);
}

void LogWriter::remove_oldest(OldFile file) {
    CHECK(segments_.size() > open_.size(), "it is still being written to");
    const SegmentStart oldest = segments_.front();
    segments_.pop_front();
    if (!options_.values || !options_.values->retire(oldest.number)) {
        if (file == OldFile::recycled && oldest.bytes == options_.segment_bytes)
            disk_.recycle(segment_name(oldest.number));
        else
            disk_.remove(segment_name(oldest.number));
    }
    if (!options_.values) return;
    for (const auto& [offset, body] : oldest.sideloaded)
        options_.values->set_in_log(body.number, false);
}

LogWriter::Place LogWriter::place(RecordParts record, const Before& before) {
    while (open_.back().end + record.bytes() > limit(record, open_.back().bytes)) roll(before);
    OpenSegment& segment = open_.back();
    align_body(record, segment.end);
    const Place place{segment.id.number, segment.end, record.bytes(), record.head.size()};
    if (record.sideloaded.number) {
        segments_.back().sideloaded[place.offset] = record.sideloaded;
        options_.values->set_in_log(record.sideloaded.number, true);
    }
    gather(segment, std::move(record));
    return place;
}

void LogWriter::roll(const Before& before) {
    CHECK(!blanks_.empty(), "make_room() comes before place()");
    CHECK(blanks_.front().number == open_.back().id.number + 1, "segments have no gaps");
    gather(open_.back(), make_end_record());
    Blank blank = std::move(blanks_.front());
    blanks_.pop_front();
    OpenSegment next;
    next.id = {options_.identity, blank.number};
    next.file = std::move(blank.file);
    next.bytes = blank.bytes;
    next.header = encode_segment_header(
        {next.id, next.bytes, blank.recycled, before.last, before.hard_state});
    next.end = next.header.size();
    segments_.push_back({next.id.number, before.last, next.bytes});
    if (options_.values) options_.values->add_segment(next.id.number, next.bytes);
    open_.push_back(std::move(next));
}

void LogWriter::gather(OpenSegment& segment, RecordParts record) {
    finish_record(record, segment.id, segment.end, segment.durable_end);
    segment.end += record.bytes();
    CHECK(segment.end <= segment.bytes, "make_room() comes before place()");
    segment.gathered.push_back(std::move(record));
}

void LogWriter::write(OpenSegment& segment) {
    std::vector<std::string_view> parts;
    parts.reserve(1 + 3 * segment.gathered.size());
    std::uint64_t bytes = 0;
    const auto add = [&](std::string_view part) {
        if (!part.empty()) parts.push_back(part);
        bytes += part.size();
    };
    add(segment.header);
    for (const RecordParts& record : segment.gathered) {
        add(record.head);
        add(record.body.view());
        add(record.padding());
    }
    CHECK(segment.written_end + bytes == segment.end, "each record is written where it was placed");
    segment.file->append(segment.written_end, parts);
    bytes_ += bytes;
    unmeasured_bytes_ -= std::min(unmeasured_bytes_, bytes);
    segment.written_end = segment.end;
    segment.header.clear();
    segment.gathered.clear();
}

void LogWriter::sync() {
    const bool rolled = open_.size() > 1;
    if (!staged()) {
        CHECK(!rolled, "a full segment has at least its end record to write");
        return;
    }
    for (;;) {
        OpenSegment& oldest = open_.front();
        write(oldest);
        oldest.file->sync();
        ++syncs_;
        oldest.durable_end = oldest.written_end;
        if (open_.size() == 1) break;
        open_.pop_front();
    }
    sealed_ = false;
    if (!rolled) return;
    const Blocks blocks = bytes_ >= syncs_ * kLargeSync ? Blocks::reserved : Blocks::written;
    bytes_ = syncs_ = 0;
    if (blanks_.empty()) disk_.prepare_file(options_.segment_bytes, blocks);
}

void LogWriter::seal() {
    CHECK(!staged(), "staged records are not durable yet");
    OpenSegment& segment = open_.back();
    RecordParts record = make_seal_record();
    if (sealed_ || segment.end + record.bytes() > limit(record, segment.bytes)) return;
    CHECK(segment.durable_end == segment.end, "a seal says that everything is durable");
    gather(segment, std::move(record));
    write(segment);
    sealed_ = true;
}

}  // namespace raftbus
