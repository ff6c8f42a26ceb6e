// SPDX-License-Identifier: MPL-2.0
// patterns_driver: the C++ holders of tests/system/client_libraries/patterns_soak.py. Owns: the
// load; not the verdict.
#include <chrono>
#include <functional>
#include <iostream>
#include <raftbus/client.hpp>
#include <random>
#include <string_view>
#include <syncstream>
#include <thread>

namespace {

using namespace std::chrono_literals;
using raftbus::Lock;

std::chrono::nanoseconds now() {
    return std::chrono::steady_clock::now().time_since_epoch();
}

void report(std::string_view event, std::string_view label, const Lock& lock,
            std::chrono::nanoseconds at = now()) {
    std::osyncstream(std::cout) << at.count() << ' ' << event << ' ' << label << ' ' << lock.token()
                                << std::endl;
}

void hold_repeatedly(std::string_view label, const std::function<raftbus::Call<Lock>()>& take) {
    std::random_device random;
    for (;; std::this_thread::sleep_for(50ms)) {
        const raftbus::Outcome<Lock> taken = take().wait();
        if (!taken) {
            std::osyncstream(std::cerr) << label << ": " << taken.failure().text() << '\n';
            continue;
        }
        const Lock& lock = taken.value();
        report("begin", label, lock);
        std::this_thread::sleep_for(random() % 200 * 1ms);
        // The time is read first, so that it lies within the holder's term.
        const std::chrono::nanoseconds end = now();
        report(lock.held() ? "end" : "lost", label, lock, end);
        if (!lock.release().wait()) report("lost-at-release", label, lock);
    }
}

}  // namespace

int main() {
    const auto client = raftbus::Client::open().value();
    const std::jthread threads[] = {
        std::jthread(hold_repeatedly, "pool", [&] { return client.semaphore("pool", 3); }),
        std::jthread(hold_repeatedly, "reader", [&] { return client.shared_lock("table"); }),
        std::jthread(hold_repeatedly, "writer", [&] { return client.semaphore("table", 1); }),
        std::jthread(hold_repeatedly, "plain", [&] { return client.lock("table"); })};
}
