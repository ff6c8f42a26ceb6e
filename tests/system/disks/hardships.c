// SPDX-License-Identifier: MPL-2.0
// hardships: a library for LD_PRELOAD that slows a node's disks.
//
// HARDSHIPS names a directory, in which each of these files has an effect while it exists:
//   slow-merges    RocksDB's merges write one megabyte a second.
//   slow-syncs     Each sync of a segment of the log, or of the spare one, takes 300 ms.
//   hanging-files  Opening a certificate or its key does not return.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

static int is_on(const char* hardship) {
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", getenv("HARDSHIPS"), hardship);
    return access(path, F_OK) == 0;
}

static int thread_is(const char* prefix) {
    char name[16] = "";
    prctl(PR_GET_NAME, name);
    return strncmp(name, prefix, strlen(prefix)) == 0;
}

ssize_t write(int fd, const void* bytes, size_t size) {
    if (size > 4096 && thread_is("rocksdb:") && is_on("slow-merges")) usleep(size);
    return syscall(SYS_write, fd, bytes, size);
}

static int belongs_to_log(int fd) {
    char link[64], path[PATH_MAX] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    return readlink(link, path, sizeof path - 1) > 0 &&
           (strstr(path, "/seg-") != NULL || strstr(path, "/unfinished-spare") != NULL);
}

int fdatasync(int fd) {
    if (is_on("slow-syncs") && belongs_to_log(fd)) usleep(300000);
    return syscall(SYS_fdatasync, fd);
}

FILE* fopen64(const char* path, const char* mode) {
    while (strstr(path, "/tls/") != NULL && is_on("hanging-files")) usleep(10000);
    FILE* (*const real)(const char*, const char*) = dlsym(RTLD_NEXT, "fopen64");
    return real(path, mode);
}

FILE* fopen(const char* path, const char* mode) {
    return fopen64(path, mode);
}
