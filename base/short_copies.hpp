// SPDX-License-Identifier: MPL-2.0
// short_copies: copies of short bytes that share their memory with the copies made around them.
//
// Owns: the piece of memory that is being filled. A burst of requests makes hundreds of copies that
// live for a moment, more than malloc keeps at hand. Must not know: what the bytes are.
#pragma once

#include "base/bytes.hpp"

namespace raftbus {

class ShortCopies {
public:
    static constexpr std::size_t kShort = 128;
    static constexpr std::size_t kPieceBytes = 960;  // the most that one copy keeps alive

    // As SharedBytes::copy. The copies may go to other threads; this object stays in one.
    SharedBytes copy(std::string_view bytes) {
        if (bytes.empty() || bytes.size() > kShort) return SharedBytes::copy(bytes);
        if (!piece_ || bytes.size() > kPieceBytes - used_) {
            piece_ = std::make_shared_for_overwrite<char[]>(kPieceBytes);
            used_ = 0;
        }
        char* const place = piece_.get() + used_;
        used_ += bytes.copy(place, bytes.size());
        return {piece_, {place, bytes.size()}};
    }

private:
    std::shared_ptr<char[]> piece_;
    std::size_t used_ = 0;
};

}  // namespace raftbus
