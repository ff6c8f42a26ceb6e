// SPDX-License-Identifier: MPL-2.0
// sync_sizes: a library for LD_PRELOAD that records how much each sync leaves to the disk at once.
//
// SYNC_SIZES names a file. Each sync appends a line with a number of bytes and the path of the synced
// file. The number counts what was written since the process last waited for that file's writeback.
#define _GNU_SOURCE
#include <fcntl.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

enum { SLOTS = 1000003 };
static atomic_long unsynced[SLOTS];  // The index is derived from the inode number.

// Returns null unless the descriptor refers to a regular file.
static atomic_long* counter_of(int fd) {
    struct stat file;
    return fstat(fd, &file) == 0 && S_ISREG(file.st_mode) ? &unsynced[file.st_ino % SLOTS] : NULL;
}

static ssize_t counted(int fd, ssize_t written) {
    atomic_long* const counter = written > 0 ? counter_of(fd) : NULL;
    if (counter) *counter += written;
    return written;
}

static void record(int fd) {
    atomic_long* const counter = counter_of(fd);
    char link[32], path[PATH_MAX];
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    const ssize_t size = readlink(link, path, sizeof path);
    if (!counter || size < 0) return;
    const int output = open(getenv("SYNC_SIZES"), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    dprintf(output, "%ld %.*s\n", atomic_exchange(counter, 0), (int)size, path);
    close(output);
}

ssize_t write(int fd, const void* bytes, size_t size) {
    return counted(fd, syscall(SYS_write, fd, bytes, size));
}

ssize_t writev(int fd, const struct iovec* parts, int count) {
    return counted(fd, syscall(SYS_writev, fd, parts, count));
}

ssize_t pwritev(int fd, const struct iovec* parts, int count, off_t offset) {
    return counted(fd, syscall(SYS_pwritev, fd, parts, count, offset, 0));
}

int sync_file_range(int fd, off64_t offset, off64_t size, unsigned flags) {
    if (flags & SYNC_FILE_RANGE_WAIT_BEFORE) record(fd);
    return (int)syscall(SYS_sync_file_range, fd, offset, size, flags);
}

int fsync(int fd) {
    record(fd);
    return (int)syscall(SYS_fsync, fd);
}

int fdatasync(int fd) {
    record(fd);
    return (int)syscall(SYS_fdatasync, fd);
}
