// SPDX-License-Identifier: MPL-2.0
#include "storage/log/format.hpp"

#include <charconv>
#include <concepts>

#include "base/check.hpp"
#include "base/crc32c.hpp"
#include "messages/codec.hpp"
#include "storage/values/reference.hpp"

namespace raftbus {
namespace {

constexpr std::string_view kSegmentPrefix = "seg-";
constexpr std::size_t kSummedAgainMax = 8 << 10;  // bytes; for fewer that is faster
constexpr char kZeros[kRecordAlignment] = {};

// Added to the length of a batch's header if a BodyFile follows. An older release refuses such a
// record, but it may take one of an unknown kind for an unfinished write.
constexpr std::uint32_t kSideloadedFlag = 1U << 31;
constexpr std::size_t kBatchHeaderAt = kRecordHeaderBytes + 4;
constexpr std::size_t kFillerMax = kDiskBlockBytes - 1;

// Places in the record header. The checksum covers all that follows it, padding included.
constexpr std::size_t kCrcAt = 0;
constexpr std::size_t kLengthAt = 4;
constexpr std::size_t kKindAt = 8;
constexpr std::size_t kGroupStartAt = 12;

static_assert(kGroupStartAt + sizeof(std::uint32_t) == kRecordHeaderBytes);
static_assert(kSegmentMagic.size() == 8, "the segment header's other fields follow it");
static_assert(kRecordPayloadMax <= UINT32_MAX, "a record's length has 32 bits");
static_assert(kSegmentBytesMax - 1 <= UINT32_MAX, "a record's offset has 32 bits");

template <std::unsigned_integral Int>
void put_int(char* out, Int value) {
    for (std::size_t i = 0; i < sizeof(Int); ++i) out[i] = static_cast<char>(value >> (8 * i));
}

template <std::unsigned_integral Int>
void put_int(std::string& out, std::size_t at, Int value) {
    put_int(out.data() + at, value);
}

template <std::unsigned_integral Int>
void append_int(std::string& out, Int value) {
    char bytes[sizeof(Int)];
    put_int(bytes, value);
    out.append(bytes, sizeof bytes);
}

template <std::unsigned_integral Int>
Int get_int(std::string_view bytes, std::size_t at) {
    Int value = 0;
    for (std::size_t i = 0; i < sizeof(Int); ++i)
        value |=
            static_cast<Int>(static_cast<Int>(static_cast<std::uint8_t>(bytes[at + i])) << (8 * i));
    return value;
}

std::uint32_t checksum_seed(const SegmentId& id, std::uint64_t offset) {
    char place[24];
    put_int(place, id.identity);
    put_int(place + 8, id.number);
    put_int(place + 16, offset);
    return crc32c({place, sizeof place});
}

RecordParts begin_record(RecordKind kind) {
    RecordParts record;
    record.kind = kind;
    record.head.assign(kRecordHeaderBytes, '\0');
    return record;
}

// Cheap tests first: recovery tries every aligned offset after a damaged place.
bool plausible(std::string_view bytes, std::uint64_t offset) {
    if (bytes.size() < kRecordHeaderBytes) return false;
    if (static_cast<std::uint8_t>(bytes[kKindAt]) < static_cast<std::uint8_t>(RecordKind::batch))
        return false;
    if (get_int<std::uint32_t>(bytes, kGroupStartAt) > offset) return false;
    const auto length = get_int<std::uint32_t>(bytes, kLengthAt);
    return length <= kRecordPayloadMax && record_bytes(length) <= bytes.size();
}

bool has_unknown_kind(std::string_view record) {
    return static_cast<std::uint8_t>(record[kKindAt]) >
           static_cast<std::uint8_t>(RecordKind::restart);
}

bool matches_checksum(std::string_view bytes, const SegmentId& id, std::uint64_t offset) {
    const std::uint64_t total = record_bytes(get_int<std::uint32_t>(bytes, kLengthAt));
    const std::string_view covered = bytes.substr(kLengthAt, total - kLengthAt);
    return crc32c(covered, checksum_seed(id, offset)) == get_int<std::uint32_t>(bytes, kCrcAt);
}

}  // namespace

std::string encode_segment_header(const SegmentHeader& header) {
    CHECK(header.id.number > 0, "segments are numbered from 1");
    std::string out(kSegmentMagic);
    append_int(out, kLogFormatVersion);
    append_int(out, std::uint32_t{header.recycled});
    append_int(out, header.id.identity);
    append_int(out, header.id.number);
    append_int(out, header.bytes);
    append_int(out, header.before.index.value);
    append_int(out, header.before.term.value);
    append_int(out, header.hard_state.term.value);
    append_int(out, header.hard_state.vote.value);
    append_int(out, crc32c(out));
    CHECK(out.size() == kSegmentHeaderBytes);
    return out;
}

Result<std::optional<SegmentHeader>> decode_segment_header(std::string_view bytes) {
    using Found = std::optional<SegmentHeader>;
    if (bytes.size() < kSegmentHeaderBytes) return Found{};
    constexpr std::size_t crc_at = kSegmentHeaderBytes - 4;
    if (crc32c(bytes.substr(0, crc_at)) != get_int<std::uint32_t>(bytes, crc_at)) return Found{};
    if (!bytes.starts_with(kSegmentMagic)) return Found{};
    if (const auto version = get_int<std::uint32_t>(bytes, 8); version != kLogFormatVersion)
        return Error{"it has log format version " + std::to_string(version) +
                         ", this program reads version " + std::to_string(kLogFormatVersion) +
                         ": it was written by a newer release, so run that one",
                     /*newer_format=*/true};
    SegmentHeader header;
    header.recycled = get_int<std::uint32_t>(bytes, 12) != 0;
    header.id.identity = get_int<std::uint64_t>(bytes, 16);
    header.id.number = get_int<std::uint64_t>(bytes, 24);
    header.bytes = get_int<std::uint64_t>(bytes, 32);
    header.before.index = LogIndex(get_int<std::uint64_t>(bytes, 40));
    header.before.term = Term(get_int<std::uint64_t>(bytes, 48));
    header.hard_state.term = Term(get_int<std::uint64_t>(bytes, 56));
    header.hard_state.vote = NodeId(get_int<std::uint32_t>(bytes, 64));
    return Found{header};
}

std::optional<RecordView> parse_record(std::string_view bytes, const SegmentId& id,
                                       std::uint64_t offset) {
    if (!plausible(bytes, offset) || has_unknown_kind(bytes) ||
        !matches_checksum(bytes, id, offset))
        return std::nullopt;
    const auto length = get_int<std::uint32_t>(bytes, kLengthAt);
    return RecordView{.kind = static_cast<RecordKind>(bytes[kKindAt]),
                      .group_start = get_int<std::uint32_t>(bytes, kGroupStartAt),
                      .payload = bytes.substr(kRecordHeaderBytes, length),
                      .bytes = record_bytes(length)};
}

bool is_newer_record(std::string_view bytes, const SegmentId& id, std::uint64_t offset) {
    return plausible(bytes, offset) && has_unknown_kind(bytes) &&
           matches_checksum(bytes, id, offset);
}

std::string_view RecordParts::padding() const {
    return {kZeros, aligned(payload_bytes()) - payload_bytes()};
}

RecordParts make_batch_record(const Batch& batch, BodyFile sideloaded) {
    RecordParts record = begin_record(RecordKind::batch);
    const std::string header = encode_header(batch.header);
    append_int(record.head, static_cast<std::uint32_t>(header.size()) |
                                (sideloaded.number ? kSideloadedFlag : 0));
    record.head += header;
    if (sideloaded.number) {
        append_int(record.head, sideloaded.number);
        append_int(record.head, sideloaded.bytes);
        record.sideloaded = sideloaded;
        return record;
    }
    record.body = batch.body;
    record.body_crc = batch.header.body_crc;
    record.small_batch = batch.header.kind != BatchKind::commands;
    CHECK(record.payload_bytes() <= kRecordPayloadMax, "a batch must fit into a record");
    return record;
}

// Readers skip the surplus fields of a header. The first few are left to later releases, as zeros.
void add_filler(RecordParts& record) {
    constexpr std::size_t kFields = 15;  // of the longest fixarray
    const auto fields = static_cast<std::size_t>(record.head[kBatchHeaderAt] & 0xf);
    CHECK(fields < kFields);
    record.head[kBatchHeaderAt] = static_cast<char>(0x90 | kFields);
    record.head.append(kFields - 1 - fields, '\0');
    record.head += '\xc5';  // bin 16
    record.head.append(2 + kFillerMax, '\0');
    record.has_filler = true;
}

void align_body(RecordParts& record, std::uint64_t offset) {
    if (!record.has_filler) return;
    const std::size_t begin = record.head.size() - kFillerMax;
    const auto address = reinterpret_cast<std::uintptr_t>(record.body.data());
    const std::size_t filler = (address - offset - begin) % kDiskBlockBytes;
    record.head[begin - 2] = static_cast<char>(filler >> 8);
    record.head[begin - 1] = static_cast<char>(filler);
    record.head.resize(begin + filler);
    put_int(record.head, kRecordHeaderBytes,
            static_cast<std::uint32_t>(record.head.size() - kBatchHeaderAt));
}

RecordParts make_hard_state_record(const HardState& hard_state) {
    RecordParts record = begin_record(RecordKind::hard_state);
    append_int(record.head, hard_state.term.value);
    append_int(record.head, hard_state.vote.value);
    return record;
}

RecordParts make_truncate_record(LogIndex from) {
    CHECK(bool(from), "0 truncates nothing");
    RecordParts record = begin_record(RecordKind::truncate);
    append_int(record.head, from.value);
    return record;
}

RecordParts make_seal_record() {
    return begin_record(RecordKind::seal);
}
RecordParts make_end_record() {
    return begin_record(RecordKind::end);
}

RecordParts make_restart_record(EntryId after) {
    RecordParts record = begin_record(RecordKind::restart);
    append_int(record.head, after.index.value);
    append_int(record.head, after.term.value);
    return record;
}

void finish_record(RecordParts& record, const SegmentId& id, std::uint64_t offset,
                   std::uint64_t group_start) {
    CHECK(record.head.size() >= kRecordHeaderBytes, "the record was moved from");
    CHECK(offset >= kSegmentHeaderBytes, "records follow the segment's header");
    CHECK(offset % kRecordAlignment == 0, "recovery looks at aligned offsets only");
    CHECK(offset < kSegmentBytesMax);
    CHECK(group_start <= offset, "a record cannot vouch for what follows it");
    put_int(record.head, kLengthAt, static_cast<std::uint32_t>(record.payload_bytes()));
    record.head[kKindAt] = static_cast<char>(record.kind);
    put_int(record.head, kGroupStartAt, static_cast<std::uint32_t>(group_start));
    std::uint32_t crc =
        crc32c(std::string_view(record.head).substr(kLengthAt), checksum_seed(id, offset));
    // A long body is not summed again: its checksum was made where it entered the cluster.
    crc = record.body.size() < kSummedAgainMax
              ? crc32c(record.body.view(), crc)
              : crc32c_combine(crc, record.body_crc, record.body.size());
    crc = crc32c(record.padding(), crc);
    put_int(record.head, kCrcAt, crc);
}

Result<BatchView> parse_batch(std::string_view payload) {
    if (payload.size() < 4) return Error{"the batch record is too short for a batch"};
    const auto length = get_int<std::uint32_t>(payload, 0);
    const std::uint32_t header_bytes = length & ~kSideloadedFlag;
    if (header_bytes > payload.size() - 4)
        return Error{"the batch's header does not fit its record"};
    Result<BatchHeader> header = decode_header(payload.substr(4, header_bytes));
    if (!header) return header.error();
    const std::string_view rest = payload.substr(4 + header_bytes);
    if (length == header_bytes) return BatchView{*header, rest};
    if (rest.size() != 12 || get_int<std::uint64_t>(rest, 0) < kFirstOwnFile ||
        header->kind != BatchKind::commands)
        return Error{"the batch does not name the file of its body"};
    return BatchView{
        *header, {}, {get_int<std::uint64_t>(rest, 0), get_int<std::uint32_t>(rest, 8)}};
}

Result<HardState> parse_hard_state(std::string_view payload) {
    if (payload.size() != 12) return Error{"the hard state record has the wrong size"};
    return HardState{Term(get_int<std::uint64_t>(payload, 0)),
                     NodeId(get_int<std::uint32_t>(payload, 8))};
}

Result<LogIndex> parse_truncate(std::string_view payload) {
    if (payload.size() != 8) return Error{"the truncate record has the wrong size"};
    return LogIndex(get_int<std::uint64_t>(payload, 0));
}

Result<EntryId> parse_restart(std::string_view payload) {
    if (payload.size() != 16) return Error{"the restart record has the wrong size"};
    return EntryId{LogIndex(get_int<std::uint64_t>(payload, 0)),
                   Term(get_int<std::uint64_t>(payload, 8))};
}

std::string segment_name(std::uint64_t number) {
    return std::string(kSegmentPrefix) + id_text(number);
}

// A name is valid only if its number gives the same name again.
std::optional<std::uint64_t> segment_number(std::string_view name) {
    if (!name.starts_with(kSegmentPrefix)) return std::nullopt;
    std::uint64_t number = 0;
    std::from_chars(name.data() + kSegmentPrefix.size(), name.data() + name.size(), number, 16);
    return name == segment_name(number) ? std::optional(number) : std::nullopt;
}

}  // namespace raftbus
