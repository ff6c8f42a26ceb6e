// SPDX-License-Identifier: MPL-2.0
// reference: where on this node's disk a large value is, and the note in the state that says so.
//
// Owns: that note's bytes, and the names of value files (storage/values/format.md). A reference
// means nothing on another node. Must not know: who reads or moves values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "messages/local/reads.hpp"

namespace raftbus {

class NoteRun;

// A segment of the log keeps its number as a value file. Files that never were segments are
// numbered from kFirstOwnFile on.
using FileNumber = std::uint64_t;
inline constexpr FileNumber kFirstOwnFile = FileNumber{1} << 63;

// "val-000000000000001a"
std::string value_file_name(FileNumber number);
// nullopt if it is not the name of a value file.
std::optional<FileNumber> value_file_number(std::string_view name);

struct ValuePlace {
    FileNumber file = 0;
    std::uint32_t offset = 0;
    auto operator<=>(const ValuePlace&) const = default;
};

struct ValueRef {
    static constexpr char kSpace = 'v';  // the note's name is this, then the key

    ValuePlace place;
    std::uint32_t size = 0;      // from 1
    std::uint32_t crc = 0;       // CRC32C of the value
    std::uint64_t revision = 0;  // of the write
    WallTime expires_at;         // 0: never
    KeyOrigin origin = {};
    bool operator==(const ValueRef&) const = default;
};

void note_reference(NoteRun& notes, std::string_view key, const ValueRef& ref);
// Throws StateDamaged if the bytes are not a reference.
ValueRef decode_reference(std::string_view bytes);

// Throws StateDamaged, which names the value and its place, unless `bytes` are that value.
void verify_value(const ValueRef& ref, std::string_view bytes);

}  // namespace raftbus
