// SPDX-License-Identifier: MPL-2.0
// posix_calls: descriptors and complete writes.
//
// Owns: closing, retries after interruptions, and the wording of failures.
// Must not know: which files there are.
#pragma once

#include <sys/uio.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/disk_failed.hpp"

namespace raftbus::posix {

// The disk works, but this user may not access the file.
class NotAllowed : public DiskFailed {
public:
    using DiskFailed::DiskFailed;
};

[[gnu::cold]] std::string error_text(int error);
bool no_room(int error);
// Throws DiskFailed, or NotAllowed: "what name: why".
[[noreturn]] void fail(const std::string& what, const std::string& name, int error);

// Closes its descriptor when destroyed; -1 if it has none.
class Fd {
public:
    explicit Fd(int fd = -1) : fd_(fd) {}
    Fd(Fd&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
    Fd& operator=(Fd&& other) noexcept {
        std::swap(fd_, other.fd_);
        return *this;
    }
    ~Fd();
    int get() const { return fd_; }
    explicit operator bool() const { return fd_ >= 0; }

private:
    int fd_;
};

iovec to_iovec(std::string_view part);
// Writes all parts, one after the other, from `offset` on. Returns 0, or the error.
int write_all(int fd, std::uint64_t offset, std::vector<iovec> parts);
// Writes a part of a file that is filled from its start, and keeps about one MiB on its way to the
// disk, so that a sync of the log waits for no more. The caller still syncs the file. Returns 0, or
// the error.
int write_steadily(int fd, std::uint64_t offset, std::string_view bytes);

}  // namespace raftbus::posix
