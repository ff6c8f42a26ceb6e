// SPDX-License-Identifier: MPL-2.0
// machine_piece: the pieces in which a restore sends a user's machine through the log.
#pragma once

#include <optional>

#include "base/types.hpp"
#include "storage/commands/numbers.hpp"

namespace raftbus {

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
