// SPDX-License-Identifier: MPL-2.0
// frame_scanner: follows the frame boundaries in a ZMTP 3 byte stream (rfc.zeromq.org/spec/23).
//
// Frame headers are not encrypted, so the scanner also works with CURVE.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

namespace raftbus {

class FrameScanner {
public:
    // The flags in the first byte of a frame.
    static constexpr std::uint8_t kMore = 1, kLong = 2, kCommand = 4;

    enum class Found {
        nothing,  // The bytes ended within a frame.
        header,   // A header is complete, and body_left() is the length of its frame.
        message,  // The last frame of a message is complete.
    };

    // Removes bytes from the front of `bytes`, up to the next header or message that they complete.
    Found scan(std::string_view& bytes) {
        while (true) {
            if (in_body_) {
                const std::uint64_t skipped = std::min<std::uint64_t>(body_left_, bytes.size());
                bytes.remove_prefix(skipped);
                if ((body_left_ -= skipped) > 0) return Found::nothing;
                in_body_ = false;
                if (!(flags_ & kMore)) return Found::message;
            }
            if (bytes.empty()) return Found::nothing;
            const auto byte = static_cast<std::uint8_t>(bytes.front());
            bytes.remove_prefix(1);
            if (length_left_ == 0) {
                flags_ = byte;
                length_left_ = flags_ & kLong ? 8 : 1;
                continue;
            }
            body_left_ = body_left_ << 8 | byte;
            in_body_ = --length_left_ == 0;
            if (in_body_) return Found::header;
        }
    }
    std::uint64_t body_left() const { return body_left_; }
    std::uint8_t flags() const { return flags_; }

private:
    std::uint8_t flags_ = 0;        // The first byte of the current frame.
    std::uint8_t length_left_ = 0;  // Bytes of the length field that have not arrived.
    bool in_body_ = false;
    std::uint64_t body_left_ = 0;
};

}  // namespace raftbus
