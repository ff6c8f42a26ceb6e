// SPDX-License-Identifier: MPL-2.0
// slow_disk: a library for LD_PRELOAD that gives the disk of a Raft log a low bandwidth.
//
// It delays a write by its number of '~' bytes, of which the benchmark's values consist, so the
// zeros of new files cost nothing. SLOW_DISK_BYTES is the number of such bytes per second.
#include <dlfcn.h>
#include <sys/uio.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <span>
#include <string>
#include <string_view>
#include <thread>

extern "C" ssize_t pwritev(int fd, const iovec* parts, int count, off_t offset) {
    static const auto real = reinterpret_cast<decltype(&pwritev)>(dlsym(RTLD_NEXT, "pwritev"));
    static const char* const bandwidth = std::getenv("SLOW_DISK_BYTES");
    std::ptrdiff_t bytes = 0;
    for (const iovec& part : std::span(parts, count))
        bytes += std::ranges::count(
            std::string_view(static_cast<const char*>(part.iov_base), part.iov_len), '~');
    if (bandwidth != nullptr)
        std::this_thread::sleep_for(std::chrono::duration<double>(bytes) / std::stod(bandwidth));
    return real(fd, parts, count, offset);
}
