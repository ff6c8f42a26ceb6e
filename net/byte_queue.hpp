// SPDX-License-Identifier: MPL-2.0
// byte_queue: the bytes of responses that wait for a client.
#pragma once

#include <cstdint>
#include <deque>
#include <string>

namespace raftbus::net {

class ByteQueue {
public:
    bool empty() const { return size_ == 0; }
    std::uint64_t size() const { return size_; }

    // Short pieces share their memory, so that size() stays close to what is allocated.
    void push(std::string piece) {
        constexpr std::size_t kShortBytes = 4 << 10;
        size_ += piece.size();
        if (!pieces_.empty() && pieces_.back().size() + piece.size() <= kShortBytes)
            pieces_.back() += piece;
        else if (!piece.empty())
            pieces_.push_back(std::move(piece));
    }

    // Moves up to `room` bytes to `out`, and returns their number.
    std::size_t pop(char* out, std::size_t room) {
        std::size_t copied = 0;
        while (!pieces_.empty() && copied < room) {
            const std::size_t part = pieces_.front().copy(out + copied, room - copied, offset_);
            copied += part;
            offset_ += part;
            if (offset_ < pieces_.front().size()) break;
            pieces_.pop_front();
            offset_ = 0;
        }
        size_ -= copied;
        return copied;
    }

private:
    std::deque<std::string> pieces_;
    std::size_t offset_ = 0;  // The bytes of the first piece that were popped.
    std::uint64_t size_ = 0;
};

}  // namespace raftbus::net
