// SPDX-License-Identifier: MPL-2.0
// window: the limit on requests in flight.
//
// Owns: their numbers, and whose turn it is. Must not know: what they are.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <list>
#include <optional>
#include <utility>

#include "clients/cpp/core/loop.hpp"

namespace raftbus::v1::detail {

// Numbers requests in order, as long as their numbers stay near the oldest unfinished one.
//
// A request that has waited too long is refused, and gets no number. Once requests miss their
// deadlines, a long queue adds only latency, so requests with a similar timeout wait only briefly.
class Window {
public:
    static constexpr std::size_t kBytesMax = 8 << 20;
    // The assumed size of a page before one has arrived.
    static constexpr std::size_t kFirstPageBytes = kBytesMax / 16;

    // One request. It must not move between enter() and leave().
    struct Place {
        std::size_t bytes = 0;
        Moment began, deadline;
        Action turn = {};          // It runs when the request is admitted or refused after a wait.
        std::uint64_t number = 0;  // It is zero unless the request was admitted.
        std::optional<std::list<Place*>::iterator> waiting = {};
    };

    // Returns false if the request has to wait for its turn. leave() has to follow.
    bool enter(Place& place) {
        if (waiting_.empty() && has_room())
            give_number(place);
        else
            place.waiting = waiting_.insert(waiting_.end(), &place);
        return !place.waiting;
    }

    void leave(const Place& place) {
        if (place.waiting) waiting_.erase(*place.waiting);
        if (place.number == 0) return;
        bytes_ -= place.bytes;
        unfinished_[place.number - oldest_] = false;
        for (; !unfinished_.empty() && !unfinished_.front(); ++oldest_) unfinished_.pop_front();
    }

    // Gives their turn to all requests that have room.
    void admit() {
        if (std::exchange(admitting_, true)) return;  // a request has ended within its turn
        while (!waiting_.empty() && has_room()) {
            Place& first = *waiting_.front();
            waiting_.pop_front();
            first.waiting.reset();
            if (is_late(first))
                missed(first);
            else
                give_number(first);
            std::exchange(first.turn, nullptr)();
        }
        admitting_ = false;
    }

    // All requests leave. Their numbers are not used again.
    void clear() {
        oldest_ += unfinished_.size();
        unfinished_.clear();
        waiting_.clear();
        bytes_ = 0;
    }

    // Each further request also counts with a reply of this size.
    void expect_replies_of(std::size_t bytes) { reply_bytes_ = bytes; }
    // Notes the success of an attempt that was sent at that time.
    void succeeded(Moment sent) {
        if (!waiting_.empty()) latency_ = steady_now() - sent;
    }
    // Notes that the backlog was too long for this request.
    void missed(const Place& place) {
        const Duration timeout = place.deadline - place.began;
        shed_timeout_ = timeout + timeout / 4;
        shed_until_ = steady_now() + kSheddingLasts;
    }

private:
    static constexpr std::size_t kSpan = 1024;  // a session remembers this many outcomes
    static constexpr Duration kStandingWait = std::chrono::milliseconds(500);
    static constexpr Duration kSheddingLasts = std::chrono::seconds(2);

    bool has_room() const { return unfinished_.size() < kSpan && bytes_ < kBytesMax; }
    void give_number(Place& place) {
        place.number = oldest_ + unfinished_.size();
        unfinished_.push_back(true);
        place.bytes += reply_bytes_;
        bytes_ += place.bytes;
    }
    bool is_late(const Place& place) const {
        const Moment now = steady_now();
        const Duration timeout = place.deadline - place.began;
        return place.deadline - now < std::min(2 * latency_, timeout / 4) ||
               (now < shed_until_ && timeout <= shed_timeout_ && now - place.began > kStandingWait);
    }

    std::list<Place*> waiting_;
    std::deque<bool> unfinished_;  // By number, from `oldest_` on. The first one is true.
    std::uint64_t oldest_ = 1;
    std::size_t bytes_ = 0;  // of the admitted requests
    std::size_t reply_bytes_ = 0;
    bool admitting_ = false;
    Duration latency_{};  // The time of the last successful attempt.
    // Until `shed_until_`, kStandingWait applies to requests with at most this timeout.
    Duration shed_timeout_{};
    Moment shed_until_;
};

}  // namespace raftbus::v1::detail
