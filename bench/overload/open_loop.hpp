// SPDX-License-Identifier: MPL-2.0
// open_loop: starts calls at fixed times, and prints their outcomes as run.py describes.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdio>
#include <thread>

// Calls `start(done)` for each call, and returns after each has called `done(outcome)`.
template <class Start>
void offer_calls(double rate, long calls, const Start& start) {
    using Clock = std::chrono::steady_clock;
    using Seconds = std::chrono::duration<double>;
    const auto began = Clock::now();
    std::atomic<long> ended = 0;
    for (long call = 0; call < calls; ++call) {
        const Seconds due(static_cast<double>(call) / rate);
        std::this_thread::sleep_until(began + due);
        start([&ended, began, due](const char* outcome) {
            std::printf("%s %f %f\n", outcome, due.count(), Seconds(Clock::now() - began).count());
            ++ended;
        });
    }
    while (ended < calls) std::this_thread::sleep_for(std::chrono::milliseconds(10));
}
