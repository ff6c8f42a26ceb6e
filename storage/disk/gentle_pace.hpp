// SPDX-License-Identifier: MPL-2.0
// gentle_pace: fills a file in the background slowly, in chunks that are each synced, with pauses
// in between, so that the log's own syncs seldom find the disk busy with it.
//
// Must not know: what is written.
#pragma once

#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <thread>

#include "base/os/posix_calls.hpp"
#include "storage/disk/disk.hpp"

namespace raftbus {

class GentlePace {
public:
    static constexpr std::size_t kChunk = 256 << 10;
    static_assert(kChunk % kDiskBlockBytes == 0, "no block is written twice");

    // From any thread: no more syncs or pauses, the file is being waited for.
    void hurry() { hurry_.store(true, std::memory_order_relaxed); }
    void begin() { hurry_.store(false, std::memory_order_relaxed); }
    // Writes and syncs, then pauses for twice that time. Returns 0, or the error. After hurry(),
    // the caller must sync the file.
    int write(int fd, std::uint64_t offset, std::string_view chunk) {
        using Clock = std::chrono::steady_clock;
        const auto start = Clock::now();
        if (const int error = posix::write_all(fd, offset, {posix::to_iovec(chunk)})) return error;
        if (hurry_.load(std::memory_order_relaxed)) return 0;
        if (::fdatasync(fd) != 0) return errno;
        std::this_thread::sleep_for(
            std::min<Clock::duration>(2 * (Clock::now() - start), kRestMax));
        return 0;
    }

private:
    static constexpr auto kRestMax = std::chrono::milliseconds(5);
    std::atomic<bool> hurry_{false};
};

}  // namespace raftbus
