// SPDX-License-Identifier: MPL-2.0
#include "base/os/thread_limit.hpp"

#include <unistd.h>

#include <csignal>
#include <mutex>
#include <thread>
#include <vector>

namespace raftbus {
namespace {

// Runs that many threads at once, and ends them again.
void try_threads(std::size_t count) {
    std::vector<pid_t> ids(count);
    {
        std::mutex may_end;
        std::vector<std::jthread> threads;
        const std::scoped_lock until_all_have_started(may_end);
        for (pid_t& id : ids)
            threads.emplace_back([&] {
                id = ::gettid();
                const std::scoped_lock lock(may_end);
            });
    }
    // A joined thread counts against the limit until the kernel has released it.
    for (const pid_t id : ids)
        while (::tgkill(::getpid(), id, 0) == 0) std::this_thread::yield();
}

}  // namespace

zmq::context_t make_zmq_context(int io_threads) {
    try_threads(static_cast<std::size_t>(io_threads) + 1);  // One more thread closes the sockets.
    return zmq::context_t(io_threads);
}

}  // namespace raftbus
