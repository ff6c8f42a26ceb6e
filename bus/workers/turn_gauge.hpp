// SPDX-License-Identifier: MPL-2.0
// turn_gauge: the longest turn that a worker has taken: one message, timer, job's end or
// drain of one actor. While it lasts, no heartbeats are sent.
//
// Owns: the measurement, in the thread's processor time, so that other programs do not distort it.
// Reading that clock is a system call, so it is done only on a new thread and after each
// millisecond of turns, and a turn may include the time of short ones before it.
#pragma once

#include <cstdint>
#include <string>

#include "base/types.hpp"
#include "bus/metrics/meters.hpp"

namespace raftbus {

enum class TurnKind : std::uint8_t { message, timer, job, drained };

struct Turn {
    ActorName actor = ActorName::bus;
    TurnKind kind = TurnKind::message;
    std::uint32_t which = 0;  // the message's type, the timer's or the job's number
    Duration took{};          // of processor time
};

class TurnGauge {
public:
    // Each turn is also entered there, by the steady clock.
    explicit TurnGauge(NodeMeters& meters) : meters_(meters) {}

    // A turn begins at `now`, by the steady clock; the one before has ended.
    void begin(Moment now, ActorName actor, TurnKind kind, std::uint32_t which = 0) {
        end(now);
        turn_ = {actor, kind, which};
        began_ = now;
        meters_.of(actor).turn_since.store(now, std::memory_order_relaxed);
        if (unmeasured_ >= kLook) look();
    }
    // The thread does something that belongs to no turn.
    void end(Moment now) {
        if (began_ == Moment()) return;
        ActorMeters& meters = meters_.of(turn_.actor);
        meters.turns.add(now - began_);
        meters.turn_since.store(Moment(), std::memory_order_relaxed);
        unmeasured_ += now - began_;
        if (now - began_ >= kLook) measure(now);
        began_ = Moment();
    }
    // The next turn may run on another thread, which has another clock.
    void leave_thread(Moment now) {
        end(now);
        unmeasured_ = kLook;
    }
    const Turn& longest() const { return longest_; }

private:
    static constexpr Duration kLook = std::chrono::milliseconds(1);
    void look();
    void measure(Moment now);

    NodeMeters& meters_;
    Turn turn_, longest_;
    Moment began_;                 // 0: no turn is under way
    Duration unmeasured_ = kLook;  // The turns have lasted this long since the last reading
    Duration used_{};              // of the processor time, which had this value.
};

// "state_machine, Apply"; empty if there was none.
std::string to_text(const Turn& turn);

}  // namespace raftbus
