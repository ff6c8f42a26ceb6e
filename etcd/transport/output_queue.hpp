// SPDX-License-Identifier: MPL-2.0
// output_queue: the bytes of responses that wait for a client, counted against the budget.
#pragma once

#include <deque>
#include <string>

#include "etcd/translator/budget.hpp"

namespace raftbus::etcd {

class OutputQueue {
public:
    explicit OutputQueue(Budget& budget) : charge_(budget) {}

    bool empty() const { return pieces_.empty(); }
    std::uint64_t size() const { return charge_.bytes(); }

    // Short pieces share their memory, so that the budget stays close to what is allocated.
    void push(std::string piece) {
        constexpr std::size_t kShortBytes = 4 << 10;
        charge_.add(piece.size());
        if (!empty() && pieces_.back().size() + piece.size() <= kShortBytes)
            pieces_.back() += piece;
        else if (!piece.empty())
            pieces_.push_back(std::move(piece));
    }

    // Moves up to `room` bytes to `out`, and returns their number.
    std::size_t pop(char* out, std::size_t room) {
        std::size_t copied = 0;
        while (!empty() && copied < room) {
            const std::size_t part = pieces_.front().copy(out + copied, room - copied, offset_);
            copied += part;
            offset_ += part;
            if (offset_ < pieces_.front().size()) break;
            pieces_.pop_front();
            offset_ = 0;
        }
        charge_.set(charge_.bytes() - copied);
        return copied;
    }

private:
    std::deque<std::string> pieces_;
    std::size_t offset_ = 0;  // The bytes of the first piece that were popped.
    Charge charge_;
};

}  // namespace raftbus::etcd
