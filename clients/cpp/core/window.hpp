// SPDX-License-Identifier: MPL-2.0
// window: the limit on requests in flight.
//
// Owns: their numbers, and whose turn it is. Must not know: what they are.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <utility>

#include "clients/cpp/core/loop.hpp"

namespace raftbus::v1::detail {

// Admits requests in order, as long as their numbers stay near the oldest unfinished one.
class Window {
public:
    // Returns the request's number, from 1. admit() runs `turn`; leave() has to follow.
    std::uint64_t enter(std::size_t bytes, Action turn) {
        places_.push_back({bytes, std::move(turn)});
        return oldest_ + places_.size() - 1;
    }

    void leave(std::uint64_t number) {
        Place& place = places_[number - oldest_];
        if (admitted(number)) bytes_ -= place.bytes;
        place.turn = nullptr;
        for (; !places_.empty() && !places_.front().turn; ++oldest_) places_.pop_front();
        next_ = std::max(next_, oldest_);
    }

    // Gives their turn to all requests that have room.
    void admit() {
        if (std::exchange(admitting_, true)) return;  // a request has ended within its turn
        while (next_ - oldest_ < std::min(places_.size(), kSpan) && bytes_ < kBytesMax) {
            const Place place = places_[next_++ - oldest_];
            if (!place.turn) continue;
            bytes_ += place.bytes;
            place.turn();
        }
        admitting_ = false;
    }

    // All requests leave. Their numbers are not used again.
    void clear() {
        next_ = oldest_ += places_.size();
        places_.clear();
        bytes_ = 0;
    }

    bool admitted(std::uint64_t number) const { return number < next_; }

private:
    static constexpr std::size_t kSpan = 1024;  // a session remembers this many outcomes
    static constexpr std::size_t kBytesMax = 8 << 20;

    struct Place {
        std::size_t bytes = 0;
        Action turn;  // empty: the request has left
    };

    std::deque<Place> places_;  // from the oldest unfinished request on
    std::uint64_t oldest_ = 1, next_ = 1;
    std::size_t bytes_ = 0;  // of the admitted requests
    bool admitting_ = false;
};

}  // namespace raftbus::v1::detail
