// SPDX-License-Identifier: MPL-2.0
// thread_options: how an operator wants a node's threads to use the processors.
#pragma once

#include <cstdint>
#include <vector>

#include "base/types.hpp"

namespace raftbus {

// Which thread runs when one of the node's has been woken and all processors are busy.
enum class Scheduling : std::uint8_t {
    automatic,  // as `batch` while that costs little, else as `normal` (base/os/scheduling.hpp)
    batch,      // the running one, until it sleeps or its time slice ends (SCHED_BATCH)
    normal,     // the kernel may preempt the running one (SCHED_OTHER)
};

struct ThreadOptions {
    // For all threads of the process. Makes no difference where each has a processor of its own.
    Scheduling scheduling = Scheduling::automatic;
    // With either of the next two options, each worker keeps a thread of its own.
    // How long a thread without work polls for more before it sleeps; 0: not at all. Saves the
    // latency of a wake-up, but keeps a processor busy.
    Duration spin{0};
    // The processor that each thread is pinned to: the workers in their order, then libzmq's thread
    // for all sockets; if the list is shorter, it starts over. Empty: threads are not pinned.
    std::vector<int> cpus;
};

}  // namespace raftbus
