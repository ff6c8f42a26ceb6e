// SPDX-License-Identifier: MPL-2.0
// byte_queue: the bytes of responses that wait for a client.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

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

    // Removes up to `room` bytes, and passes them to `use` in one or more views. `spent` receives
    // each piece that is used up. Returns the number of bytes.
    template <class Use, class Spent>
    std::size_t pop(std::size_t room, const Use& use, const Spent& spent) {
        std::size_t popped = 0;
        while (!pieces_.empty() && popped < room) {
            const auto part = std::string_view(pieces_.front()).substr(offset_, room - popped);
            use(part);
            popped += part.size();
            offset_ += part.size();
            if (offset_ < pieces_.front().size()) break;
            spent(std::move(pieces_.front()));
            pieces_.pop_front();
            offset_ = 0;
        }
        size_ -= popped;
        return popped;
    }

private:
    std::deque<std::string> pieces_;
    std::size_t offset_ = 0;  // The bytes of the first piece that were popped.
    std::uint64_t size_ = 0;
};

}  // namespace raftbus::net
