// SPDX-License-Identifier: MPL-2.0
// call_watch: names the method and the entry at which a user's machine hangs or crashes, and logs
// the progress of a long start.
#pragma once

#include <spdlog/logger.h>

#include <array>
#include <atomic>
#include <chrono>
#include <string>
#include <thread>

#include "storage/machine/machine_host.hpp"

namespace raftbus::node {

// A call costs a few plain stores: a thread of its own samples them, and reads the clock.
//
// Invariant: two calls of one method never overlap.
class CallWatch {
public:
    // Entries up to `log_end` were in the log before this start. The logger must outlive the watch.
    CallWatch(std::string machine, std::uint64_t log_end, spdlog::logger& log);

    // As in MachineHost.
    void enter(MachineMethod method, std::uint64_t index);
    void leave(MachineMethod method);

    // Writes a line to stderr if the calling thread is inside a machine. Safe in a signal handler.
    static void report_crash() noexcept;

private:
    using Clock = std::chrono::steady_clock;
    static constexpr std::size_t kMethods = static_cast<std::size_t>(MachineMethod::hash) + 1;

    struct Calls {
        std::atomic<std::uint64_t> steps{0};  // It is odd during a call.
        std::atomic<std::uint64_t> index{0};
        // Only the watch's thread uses the remaining members.
        std::uint64_t seen = 0;
        Clock::time_point seen_since;
        Clock::duration warn_after{};
    };

    void run(const std::stop_token& stop);
    void look_at(MachineMethod method, Clock::time_point now);
    void log_progress();

    const std::string machine_;
    const std::uint64_t log_end_;
    spdlog::logger& log_;
    std::array<Calls, kMethods> calls_;
    std::uint64_t replayed_ = 0;  // The last entry that log_progress() has seen.
    std::jthread thread_;         // It is last, so it ends first.
};

}  // namespace raftbus::node
