/* SPDX-License-Identifier: MPL-2.0
 * name_test: writes under the default name and under a chosen one. The system test reads the trace. */
#define _POSIX_C_SOURCE 200809L
#undef NDEBUG
#include <assert.h>
#include <raftbus.h>
#include <stdio.h>
#include <unistd.h>

int main(void) {
    raftbus_client *unnamed, *named;
    char pid[24];
    const int size = snprintf(pid, sizeof pid, "%ld", (long)getpid());
    assert(!raftbus_open(NULL, NULL, 0, 0, &unnamed, NULL));
    assert(!raftbus_open_as("billing", NULL, NULL, 0, 0, &named, NULL));
    assert(!raftbus_set(unnamed, "named/default", 13, pid, (size_t)size, NULL, NULL));
    assert(!raftbus_set(named, "named/chosen", 12, "", 0, NULL, NULL));
    raftbus_close(unnamed);
    raftbus_close(named);
}
