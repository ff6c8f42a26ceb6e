// SPDX-License-Identifier: MPL-2.0
// strand: event loops that share a pool of threads.
//
// To wake a thread costs more than most messages do. So a thread that has signalled a strand runs
// that strand itself, once its current one is idle. Must not know: what a strand does.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "base/os/posix_calls.hpp"
#include "base/os/wakeup.hpp"
#include "base/types.hpp"

namespace raftbus {

class StrandPool;

// A series of turns, which any thread of one pool may run. Any thread may call the methods.
//
// Invariants:
// - Turns never overlap, and each one sees all that the earlier ones have done.
// - A turn begins after each signal(), while the descriptor is readable, and when one is due.
// - A signal reserves nothing, so the strand's other events never wait for the sender's thread.
// - A signalled strand waits for the rest of the sender's turn, and for the turns that begin within
//   kCarryMax. It never waits for a further turn that may block or that has new input.
class Strand {
public:
    static constexpr Duration kCarryMax = std::chrono::microseconds(200);

    // A thread that has signalled several strands runs them in this order. A strand of any kind but
    // `blocking` uses no file outside /proc and /sys, resolves no name, and never sleeps.
    enum class Kind : std::uint8_t {
        actors,
        peers,
        clients,
        blocking,  // A turn may take any time.
    };
    // Why a turn begins. Both fields are false if the previous turn has asked for it.
    struct Cause {
        bool readable = false;  // The descriptor may be readable.
        bool signalled = false;
    };
    // Returns when the next turn is due. A wait is rounded up to whole milliseconds.
    using Turn = std::function<std::optional<Moment>(Cause)>;
    static constexpr Moment kAtOnce{};

    // If it is set before any strand starts, a thread calls it with true before the turns of a
    // strand that must not block, and with false after them. Only tests set it.
    static inline void (*on_nonblocking_turns)(bool begin) = nullptr;

    // Use StrandPool::add().
    Strand(StrandPool& pool, Kind kind);
    Strand(Strand&&) = delete;

    // Begins the turns, and adds a thread to the pool. `descriptor` must stay open until end().
    void start(int descriptor, Turn turn);
    // Asks for a turn. It has no effect after end().
    void signal();
    // No further turn begins.
    void end();
    // Waits until end() was called and the last turn is over, unless the strand was never started.
    void join();

private:
    friend class StrandPool;
    enum class State : std::uint8_t { fresh, idle, running, ended };
    // What the pool's epoll reports.
    struct Event {
        Strand* strand;
        bool is_input;  // It comes from the descriptor or the timer, and not from the bell.
    };

    void run(bool has_input);
    void run_turns();
    bool acquire(bool has_input);
    std::optional<Cause> begin_turn(bool readable);
    bool release();
    void set_timer(std::optional<Moment> due, Moment now);
    void ring();
    void finish();

    StrandPool& pool_;
    const Kind kind_;
    Event input_event_{this, true}, bell_event_{this, false};
    Wakeup bell_{[] {}};  // It wakes a thread of the pool for this strand. Nobody reads it.
    const posix::Fd timer_;

    // After start(), only the thread that runs the strand uses these members.
    int descriptor_ = -1;
    Turn turn_;
    std::optional<Moment> timer_due_;

    std::mutex mutex_;  // It guards the remaining members.
    std::condition_variable ended_;
    State state_ = State::fresh;
    bool ending_ = false;
    bool signalled_ = false, has_input_ = false;  // Since the latest turn has begun.
    bool rung_ = false;                           // Likewise.
    bool disarmed_ = false;  // The pool's epoll may ignore the descriptor until release().
};

// The threads of some strands. All idle threads sleep on one epoll.
//
// Invariant: it has one thread for each strand that was started, so a strand that blocks delays no
// other, and busy strands run in parallel.
class StrandPool : public std::enable_shared_from_this<StrandPool> {
public:
    // It must be owned by a shared_ptr, which no thread of the pool may be the last to release.
    explicit StrandPool(std::string thread_name = "raftbus-pool");
    StrandPool(StrandPool&&) = delete;
    // All strands that were started must have ended.
    ~StrandPool();

    // The result keeps the pool alive, so its holder may signal the strand at any time.
    std::shared_ptr<Strand> add(Strand::Kind kind);
    // Leaves the strands that the calling thread has signalled to other threads. A blocking strand
    // must call it before it blocks, if it has signalled one in this turn.
    static void share_carried();

private:
    friend class Strand;

    void add_thread();
    void serve();
    void poll(int operation, int descriptor, std::uint32_t events, Strand::Event* tag) const;
    // Returns false if the calling thread does not belong to this pool.
    bool carry(Strand& strand) const;

    const std::string thread_name_;
    const posix::Fd epoll_;
    Wakeup closing_{[] {}};

    std::mutex mutex_;  // It guards the remaining members.
    std::deque<Strand> strands_;
    std::vector<std::jthread> threads_;
};

}  // namespace raftbus
