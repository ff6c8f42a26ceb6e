// SPDX-License-Identifier: MPL-2.0
// machine_records: the stored form of a user's machine, and the pieces in which a restore sends it.
//
// A stored machine is an image, which save() has written, and a journal of the later commands. Its
// records are in the state's files (storage/kv/records.hpp):
//   '|h'          -> the head (MachineHead)
//   '|i' + number -> a chunk of the image, which may be empty
//   '|j' + number -> a chunk of the journal (machine_journal.hpp)
//   '|r' + number -> a piece of a restore that is not complete yet
// The numbers have 8 bytes, are big-endian, and count from 0.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/types.hpp"
#include "storage/commands/numbers.hpp"

namespace raftbus {

inline constexpr char kMachineSpace = '|';
enum class MachineRecord : char { head = 'h', image = 'i', journal = 'j', restore = 'r' };

inline std::string machine_record_name(MachineRecord kind) {
    return {kMachineSpace, static_cast<char>(kind)};
}
inline std::string machine_record_name(MachineRecord kind, std::uint64_t number) {
    std::string name = machine_record_name(kind);
    append_big_endian(name, number);
    return name;
}
inline MachineRecord machine_record_kind(std::string_view name) {
    return static_cast<MachineRecord>(name.size() > 1 ? name[1] : '\0');
}

// A restore sends the image and then the journal as one sequence of bytes. The value of each of its
// commands is one piece of that sequence.
struct MachinePiece {
    std::uint64_t offset = 0;  // 0 begins a new restore.
    // It is set in the last piece only: this many bytes of the sequence are the image.
    std::optional<std::uint64_t> image_bytes;
    std::string_view bytes;
    // In the last piece: the machine's time at the backup, or 0.
    std::uint64_t time_us = 0;
    // In the last piece: the encoded ImageInfo, if the image has one.
    std::string_view image_info = {};

    std::string encode() const {
        std::string value;
        append_varint(value, offset);
        append_varint(value, image_bytes ? *image_bytes + 1 : 0);
        append_sized(value, bytes);
        if (time_us != 0 || !image_info.empty()) append_varint(value, time_us);
        if (!image_info.empty()) append_sized(value, image_info);
        return value;
    }
    static std::optional<MachinePiece> decode(std::string_view value) {
        VarintReader in(value);
        MachinePiece piece{.offset = in.number()};
        if (const std::uint64_t image_end = in.number()) piece.image_bytes = image_end - 1;
        piece.bytes = in.sized();
        if (in.ok() && !in.done()) piece.time_us = in.number();
        if (in.ok() && !in.done()) piece.image_info = in.sized();
        const bool valid = in.ok() && in.done() && piece.time_us < kIndexEnd;
        return valid ? std::optional(piece) : std::nullopt;
    }
};

}  // namespace raftbus
