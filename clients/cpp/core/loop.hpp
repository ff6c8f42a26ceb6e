// SPDX-License-Identifier: MPL-2.0
// loop: the event loop of a client's thread.
//
// Owns: which file descriptors are polled, and when timers fire. Must not know: what for.
#pragma once

#include <poll.h>

#include <functional>
#include <map>
#include <memory_resource>
#include <optional>
#include <vector>

#include "base/os/clock.hpp"

namespace raftbus::v1::detail {

using namespace std::chrono_literals;

using Action = std::function<void()>;
class Timer;

class Loop {
public:
    // Runs `action` in each turn in which `fd` is readable, and rarely when it is not.
    void add_reader(int fd, Action action) { readers_[fd] = std::move(action); }
    void remove_reader(int fd) { readers_.erase(fd); }

    // Waits until something is due, a signal comes or `at_most` is over; then runs the readers, and
    // then the timers. The default is short since poll() does not count the time in which the
    // machine is suspended; the timers' clock does.
    void turn(Duration at_most = 1s);
    // The timers that await news fire before all others.
    void tell_news();
    // For what the loop's thread makes and frees for each request: hundreds at a time, which is
    // more than malloc keeps at hand.
    std::pmr::memory_resource* memory() { return &memory_; }

private:
    friend class Timer;
    using Timers = std::pmr::multimap<Moment, Timer*>;

    std::pmr::unsynchronized_pool_resource memory_;
    std::map<int, Action> readers_;
    std::vector<pollfd> polled_;
    Timers timers_{&memory_};
};

// Fires once. Its action may start it again, or destroy it.
class Timer {
public:
    explicit Timer(Loop& loop) : loop_(loop) {}
    Timer(const Timer&) = delete;
    Timer& operator=(const Timer&) = delete;
    ~Timer() { stop(); }

    // Replaces an earlier start.
    void start(Duration delay, Action action);
    void start_at(Moment due, Action action);
    // As start(), but it also fires after Loop::tell_news().
    void await_news(Duration at_most, Action action);
    void stop();
    bool running() const { return place_.has_value(); }

private:
    friend class Loop;

    Loop& loop_;
    Action action_;
    bool awaits_news_ = false;
    std::optional<Loop::Timers::iterator> place_;
};

}  // namespace raftbus::v1::detail
