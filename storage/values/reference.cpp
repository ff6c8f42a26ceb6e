// SPDX-License-Identifier: MPL-2.0
#include "storage/values/reference.hpp"

#include <endian.h>

#include "base/check.hpp"
#include "base/crc32c.hpp"
#include "storage/commands/numbers.hpp"
#include "storage/disk/disk.hpp"
#include "storage/kv/note_run.hpp"
#include "storage/log/format.hpp"

namespace raftbus {
namespace {

constexpr std::string_view kValueFilePrefix = "val-";  // as long as that of segments
constexpr std::size_t kReferenceBytes = 5 * kBigEndianBytes;
constexpr std::size_t kReferenceWithOriginBytes = 7 * kBigEndianBytes;

}  // namespace

std::string value_file_name(FileNumber number) {
    return std::string(kValueFilePrefix) + segment_name(number).substr(kValueFilePrefix.size());
}

std::optional<FileNumber> value_file_number(std::string_view name) {
    if (!name.starts_with(kValueFilePrefix)) return std::nullopt;
    return segment_number(std::string("seg-").append(name.substr(kValueFilePrefix.size())));
}

void note_reference(NoteRun& notes, std::string_view key, const ValueRef& ref) {
    CHECK(ref.size > 0, "an empty value is never large");
    std::uint64_t words[] = {ref.place.file,
                             ref.place.offset,
                             std::uint64_t{ref.size} << 32 | ref.crc,
                             ref.revision,
                             static_cast<std::uint64_t>(ref.expires_at.value),
                             ref.origin.created,
                             ref.origin.version};
    static_assert(sizeof words == kReferenceWithOriginBytes);
    for (std::uint64_t& word : words) word = htobe64(word);
    notes.add(ValueRef::kSpace, key,
              {reinterpret_cast<const char*>(words), ref.origin ? sizeof words : kReferenceBytes});
}

ValueRef decode_reference(std::string_view bytes) {
    const auto word = [&](std::size_t i) {
        return big_endian_at(bytes.substr(i * kBigEndianBytes));
    };
    const bool with_origin = bytes.size() == kReferenceWithOriginBytes;
    if ((bytes.size() != kReferenceBytes && !with_origin) || word(2) >> 32 == 0 ||
        word(2) >> 32 > kRecordPayloadMax)
        throw StateDamaged("the state is damaged: the reference to a value cannot be read");
    return {.place = {word(0), static_cast<std::uint32_t>(word(1))},
            .size = static_cast<std::uint32_t>(word(2) >> 32),
            .crc = static_cast<std::uint32_t>(word(2)),
            .revision = word(3),
            .expires_at = WallTime(static_cast<std::int64_t>(word(4))),
            .origin = with_origin ? KeyOrigin{word(5), word(6)} : KeyOrigin()};
}

void verify_value(const ValueRef& ref, std::string_view bytes) {
    const bool whole = bytes.size() == ref.size;
    if (whole && crc32c(bytes) == ref.crc) return;
    throw StateDamaged("the value of revision " + std::to_string(ref.revision) +
                       " is damaged: " + std::to_string(ref.size) + " bytes at offset " +
                       std::to_string(ref.place.offset) + " of " + value_file_name(ref.place.file) +
                       (ref.place.file < kFirstOwnFile ? " (seg-… while it is in the log)" : "") +
                       (whole ? " have a wrong checksum" : " cannot be read"));
}

}  // namespace raftbus
