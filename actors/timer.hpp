// SPDX-License-Identifier: MPL-2.0
// timer: an actor's timers. Each timer belongs to the part that starts it, and calls that part's
// handler, so the actor needs no list of them.
#pragma once

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "actors/context.hpp"

namespace raftbus {

class Timer;

// Finds the timer that has fired. An actor has one table, which must outlive its timers.
//
// Invariant: no two timers have the same id.
class TimerTable {
public:
    explicit TimerTable(Context& context) : context_(context) {}
    TimerTable(const TimerTable&) = delete;
    TimerTable& operator=(const TimerTable&) = delete;

    // Calls the handler of that timer. Does nothing if no such timer is running.
    void fire(TimerId id);

private:
    friend class Timer;

    Context& context_;
    std::vector<Timer*> timers_;  // The index is the id. An unused id has a null pointer.
};

// A picture cannot hold a function, so the handler is fixed when the timer is constructed.
class Timer {
public:
    using Handler = std::function<void()>;

    // A timer without a handler only causes a burst, in which running() is false.
    Timer(TimerTable& table, TimerId id, Handler handler = {});
    Timer(const Timer&) = delete;
    Timer& operator=(const Timer&) = delete;
    ~Timer() { table_.timers_[id_] = nullptr; }

    // (Re)starts it: it fires once, `after` from now.
    void start(Duration after) {
        running_ = true;
        table_.context_.set_timer(id_, after);
    }
    void stop() {
        if (running_) table_.context_.cancel_timer(id_);
        running_ = false;
    }
    bool running() const { return running_; }

private:
    friend class TimerTable;

    TimerTable& table_;
    const TimerId id_;
    const Handler handler_;
    bool running_ = false;
    RAFTBUS_STATE(running_);
};

// Fires at the earliest of the deadlines that it was given since it last fired.
class DeadlineTimer {
public:
    DeadlineTimer(Context& context, TimerTable& table, TimerId id, Timer::Handler handler)
        : context_(context), timer_(table, id, std::move(handler)) {}

    void fire_by(Moment deadline) {
        if (timer_.running() && due_ <= deadline) return;
        due_ = deadline;
        timer_.start(std::max(deadline - context_.now(), Duration(0)));
    }

private:
    Context& context_;
    Timer timer_;
    Moment due_;  // It is valid while the timer runs.
    RAFTBUS_STATE(timer_, due_);
};

}  // namespace raftbus
