// SPDX-License-Identifier: MPL-2.0
#include "base/os/posix_calls.hpp"

#include <fcntl.h>
#include <limits.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <system_error>

#include "base/check.hpp"

namespace raftbus::posix {

std::string error_text(int error) {
    return std::generic_category().message(error);
}

bool no_room(int error) {
    return error == ENOSPC || error == EDQUOT;
}

void fail(const std::string& what, const std::string& name, int error) {
    const std::string text = what + " " + name + ": " + error_text(error);
    if (error == EACCES) throw NotAllowed(text);
    const bool too_many_open = error == EMFILE || error == ENFILE;
    throw DiskFailed(text + (too_many_open ? "; let this process open more files (ulimit -n, "
                                             "LimitNOFILE= of systemd), or stop other processes "
                                             "that have many open"
                                           : ""));
}

Fd::~Fd() {
    if (fd_ >= 0) ::close(fd_);
}

iovec to_iovec(std::string_view part) {
    return {const_cast<char*>(part.data()), part.size()};
}

int write_all(int fd, std::uint64_t offset, std::vector<iovec> parts) {
    CHECK(fd >= 0, "EBADF would pass for a failure of the disk");
    std::size_t next = 0;
    while (next < parts.size()) {
        const int count = static_cast<int>(std::min<std::size_t>(parts.size() - next, IOV_MAX));
        const ssize_t wrote = ::pwritev(fd, &parts[next], count, static_cast<off_t>(offset));
        if (wrote < 0 && errno == EINTR) continue;
        if (wrote < 0) return errno;
        auto left = static_cast<std::size_t>(wrote);
        offset += left;
        while (next < parts.size() && left >= parts[next].iov_len) left -= parts[next++].iov_len;
        if (next < parts.size() && left > 0) {
            parts[next].iov_base = static_cast<char*>(parts[next].iov_base) + left;
            parts[next].iov_len -= left;
        }
    }
    return 0;
}

int write_steadily(int fd, std::uint64_t offset, std::string_view bytes) {
    constexpr std::uint64_t kStepBytes = 1 << 20;
    constexpr unsigned kNextWhenDone = SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE;
    while (!bytes.empty()) {
        const std::string_view part = bytes.substr(0, kStepBytes - offset % kStepBytes);
        if (const int error = write_all(fd, offset, {to_iovec(part)})) return error;
        offset += part.size();
        bytes.remove_prefix(part.size());
        if (offset % kStepBytes == 0 && ::sync_file_range(fd, 0, 0, kNextWhenDone) != 0 &&
            errno != ENOSYS)
            return errno;
    }
    return 0;
}

}  // namespace raftbus::posix
