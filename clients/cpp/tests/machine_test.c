/* SPDX-License-Identifier: MPL-2.0
 * machine_test: the C functions for a state machine, against a cluster with a counter. */
#undef NDEBUG
#include <assert.h>
#include <raftbus.h>
#include <string.h>

int main(void) {
    raftbus_client* client;
    raftbus_error error;
    char reply[7];
    size_t size;
    int rejected;
    assert(!raftbus_open(NULL, NULL, 30000, 0, &client, &error));
    assert(!raftbus_apply(client, "add 2", 5, reply, sizeof reply, &size, &rejected, &error));
    assert(!rejected && size == 1 && reply[0] == '2');
    assert(!raftbus_apply(client, "fly", 3, reply, sizeof reply, &size, &rejected, &error));
    assert(rejected && size == strlen("unknown command") && !memcmp(reply, "unknown", 7));
    assert(raftbus_apply(client, "add 1", 5, reply, sizeof reply, NULL, &rejected, &error) ==
           RAFTBUS_BAD_CALL);
    assert(!raftbus_query(client, "total", 5, reply, sizeof reply, &size, &rejected, &error));
    assert(!rejected && size == 1 && reply[0] == '2');
    assert(!raftbus_query(client, "sleep 1500", 10, reply, sizeof reply, &size, &rejected, &error));
    raftbus_close(client);
}
