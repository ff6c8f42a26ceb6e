// SPDX-License-Identifier: MPL-2.0
// held_reads: a library for LD_PRELOAD that holds the reads of RocksDB's tables, as a stalled disk does.
//
// HELD_READS names a directory. A read that begins while the file `hold` exists there creates the
// file `held`, and waits until that file is removed. A read that must not wait fails meanwhile.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

static int is_table(int fd) {
    char link[32], path[PATH_MAX];
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    const ssize_t size = readlink(link, path, sizeof path);
    return size > 4 && memcmp(path + size - 4, ".sst", 4) == 0;
}

ssize_t pread(int fd, void* buffer, size_t size, off_t offset) {
    char hold[PATH_MAX], held[PATH_MAX];
    snprintf(hold, sizeof hold, "%s/hold", getenv("HELD_READS"));
    snprintf(held, sizeof held, "%s/held", getenv("HELD_READS"));
    if (access(hold, F_OK) == 0 && is_table(fd)) {
        close(open(held, O_CREAT | O_WRONLY | O_CLOEXEC, 0600));
        while (access(held, F_OK) == 0) usleep(2000);
    }
    return syscall(SYS_pread64, fd, buffer, size, offset);
}

ssize_t pread64(int fd, void* buffer, size_t size, off64_t offset) {
    return pread(fd, buffer, size, offset);
}

ssize_t preadv2(int fd, const struct iovec* parts, int count, off_t offset, int flags) {
    char hold[PATH_MAX];
    snprintf(hold, sizeof hold, "%s/hold", getenv("HELD_READS"));
    if (access(hold, F_OK) == 0 && is_table(fd) && (flags & RWF_NOWAIT)) {
        errno = EAGAIN;
        return -1;
    }
    return syscall(SYS_preadv2, fd, parts, count, offset, 0, flags);
}
