// SPDX-License-Identifier: MPL-2.0
#include "base/os/memory_limit.hpp"

#include <malloc.h>
#include <pthread.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <string>
#include <system_error>

#include "base/os/control_group.hpp"

namespace raftbus {
namespace {

// A file that is missing or holds "max" sets no limit.
std::uint64_t control_group_limit(const std::filesystem::path& root) {
    std::uint64_t least = UINT64_MAX;
    for (const std::filesystem::path& group : control_groups("memory", root))
        for (const char* file : {"memory.max", "memory.high", "memory.limit_in_bytes"})
            if (std::uint64_t bytes = 0; std::ifstream(group / file) >> bytes)
                least = std::min(least, bytes);
    return least;
}

std::uint64_t machine_memory() {
    return static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES)) *
           static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
}

std::uint64_t data_limit() {
    rlimit data{};
    return ::getrlimit(RLIMIT_DATA, &data) == 0 ? data.rlim_cur : RLIM_INFINITY;
}

// By default, each thread has a heap of its own, whose free memory no other thread can use. Large
// buffers also fragment a heap, whereas a buffer with its own mapping returns to the system.
void share_one_heap() {
#ifdef __GLIBC__
    ::mallopt(M_ARENA_MAX, 1);
    ::mallopt(M_MMAP_THRESHOLD, 256 << 10);
#endif
}

// A page of a list passes through a few buffers of several megabytes. By default, their memory
// returns to the system after each page, and the next page faults it in again.
void keep_page_buffers() {
#ifdef __GLIBC__
    ::mallopt(M_MMAP_THRESHOLD, 8 << 20);
    ::mallopt(M_TRIM_THRESHOLD, 24 << 20);
#endif
}

// `ulimit -d` counts a thread's whole stack, by default 8 MiB, although little of it is used.
void shrink_stacks() {
    constexpr std::size_t kStackBytes = 1 << 20;
    pthread_attr_t attributes;
    if (::pthread_attr_init(&attributes) != 0) return;
    if (::pthread_attr_setstacksize(&attributes, kStackBytes) == 0)
        ::pthread_setattr_default_np(&attributes);
    ::pthread_attr_destroy(&attributes);
}

}  // namespace

HostMemory host_memory() {
    return {machine_memory(), memory_limit()};
}

std::uint64_t memory_limit(const std::filesystem::path& root) {
    return std::min({machine_memory(), data_limit(), control_group_limit(root)});
}

void economize_memory(std::uint64_t budget) {
    // The threads' own heaps can retain about 100 MiB of free memory.
    constexpr std::uint64_t kAmpleBytes = 2ULL << 30, kAmpleBudget = 512 << 20;
    if (memory_limit() < kAmpleBytes || budget < kAmpleBudget)
        share_one_heap();
    else
        keep_page_buffers();
    if (data_limit() != RLIM_INFINITY) shrink_stacks();
}

const char* explain(const std::exception& error) {
    if (dynamic_cast<const std::bad_alloc*>(&error) != nullptr)
        return "out of memory; allow the process more memory (docs/operations/sizing.md)";
    // Only std::thread throws this error.
    const auto* const of_system = dynamic_cast<const std::system_error*>(&error);
    if (of_system != nullptr && of_system->code() == std::errc::resource_unavailable_try_again)
        return "cannot start a thread, because a limit is reached; allow 100 threads with "
               "ulimit -u, systemd's TasksMax, or the container's limit on PIDs";
    return error.what();
}

}  // namespace raftbus
