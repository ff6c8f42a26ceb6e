// SPDX-License-Identifier: MPL-2.0
// posix_reserve: the free space of a file system, and the file that holds some of it back.
//
// Owns: that file, and how its space is shared between starts, flushes and the log. Thread-safe.
// Must not know: what the space is used for once it is released.
#pragma once

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <mutex>
#include <string>
#include <tuple>

#include "base/os/posix_calls.hpp"
#include "storage/disk/posix_disk.hpp"

namespace raftbus::posix {

inline constexpr std::size_t kZeroChunk = 1 << 20;
inline constexpr std::uint64_t kLastReserveBytes = 4 << 20;
// The free space that RocksDB needs before it writes even a small flush.
inline constexpr std::uint64_t kFlushBytes = 5 << 18;
// Even an attempt to allocate that fails would take all room for a moment, and the state's small
// files need some.
inline constexpr std::uint64_t kLeftForOthers = 256 << 10;

inline std::uint64_t minus(std::uint64_t bytes, std::uint64_t taken) {
    return bytes - std::min(bytes, taken);
}

// The free bytes on the file system of `fd`; very many if that is unknown.
inline std::uint64_t free_bytes(int fd) {
    struct statvfs space{};
    if (::fstatvfs(fd, &space) != 0 || space.f_blocks == 0) return UINT64_MAX / 2;
    return space.f_bavail * space.f_frsize;
}

inline bool fits(int fd, std::uint64_t bytes, std::uint64_t left = kLeftForOthers) {
    return bytes == 0 || minus(free_bytes(fd), left) >= bytes;
}

// A file that only takes up room, to be given up when the disk is full. Its content means nothing,
// and need not be durable.
class Reserve {
public:
    Reserve(int directory, std::uint64_t bytes)
        : fd_(bytes == 0 ? -1
                         : ::openat(directory, kReserveFile, O_RDWR | O_CREAT | O_CLOEXEC, 0640)),
          bytes_(bytes) {
        if (bytes == 0) ::unlinkat(directory, kReserveFile, 0);
        held_ = allocated();
    }

    bool hold() {
        const std::lock_guard guard(mutex_);
        if (held_ != bytes_ && !resize(bytes_) && held_ < last()) resize(last());
        return held_ == bytes_;
    }

    // Takes back as much as possible of the part that a start needs. Otherwise another program that
    // fills the disk would get that part, and the next start would fail.
    void hold_for_next_start() {
        const std::lock_guard guard(mutex_);
        if (!fd_ || held_ >= last()) return;
        const std::uint64_t most = held_ + free_bytes(fd_.get());
        for (const std::uint64_t left : {std::uint64_t{0}, 4 * kDiskBlockBytes, kLeftForOthers})
            if (const auto bytes = std::min(last(), minus(most, left));
                bytes <= held_ || resize(bytes, 0))
                return;
    }

    bool release(bool last_too) {
        const std::lock_guard guard(mutex_);
        const std::uint64_t left = last_too ? 0 : last();
        return held_ > left && resize(left);
    }

    // Frees up to `bytes`, but nothing of the last part.
    void release_some(std::uint64_t bytes) {
        const std::lock_guard guard(mutex_);
        if (bytes > 0 && held_ > last()) resize(std::max(last(), minus(held_, bytes)));
    }

    std::uint64_t missing_bytes() const { return minus(bytes_, held_); }

    // How the reserve and `free` further bytes are shared.
    DiskRoom room(std::uint64_t free) const {
        const std::uint64_t all = free + held_;
        const std::uint64_t quarter = (bytes_ - last()) / 4;
        const std::uint64_t kept = last() + std::max(quarter, kFlushBytes);
        return {.free = minus(all, bytes_ + kLeftForOthers),
                .ordinary = minus(all, std::max(bytes_ - quarter, kept)),
                .essential = minus(all, kept)};
    }

private:
    // The part that is kept when the rest is given up.
    std::uint64_t last() const { return std::min(bytes_ / 2, kLastReserveBytes); }

    std::uint64_t allocated() const {
        struct stat status{};
        if (!fd_ || ::fstat(fd_.get(), &status) != 0) return 0;
        return static_cast<std::uint64_t>(std::min<off_t>(status.st_size, status.st_blocks * 512));
    }

    // False if the disk is full. Syncs, because the file system may reuse freed blocks only after
    // that.
    bool resize(std::uint64_t bytes, std::uint64_t left = kLeftForOthers) {
        const auto size = static_cast<off_t>(bytes);
        if (!fd_ || !fits(fd_.get(), minus(bytes, allocated()), left)) return false;
        if (::ftruncate(fd_.get(), size) != 0) return false;
        int error = bytes == 0 || ::fallocate(fd_.get(), 0, 0, size) == 0 ? 0 : errno;
        if (error == EOPNOTSUPP) error = write_zeros(bytes);
        if (error == 0 && ::fsync(fd_.get()) != 0) error = errno;
        if (error == 0 || bytes < held_)
            held_ = bytes;
        else  // gives back what the attempt has taken
            std::ignore = ::ftruncate(fd_.get(), static_cast<off_t>(held_.load()));
        return error == 0;
    }
    int write_zeros(std::uint64_t bytes) {
        const std::string zeros(kZeroChunk, '\0');
        int error = 0;
        for (std::uint64_t at = 0; error == 0 && at < bytes; at += zeros.size())
            error =
                write_all(fd_.get(), at, {to_iovec(std::string_view(zeros).substr(0, bytes - at))});
        return error;
    }

    const Fd fd_;
    const std::uint64_t bytes_;  // 0 if there is no reserve
    std::mutex mutex_;
    std::atomic<std::uint64_t> held_ = 0;  // bytes; changed under the mutex
};

}  // namespace raftbus::posix
