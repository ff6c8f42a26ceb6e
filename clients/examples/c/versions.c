// SPDX-License-Identifier: MPL-2.0
// Reads a key version, and deletes a range if all its values match (docs/clients/c.md).
//
//   cc versions.c $(pkg-config --cflags --libs raftbus) && ./a.out

#include <raftbus.h>
#include <stdio.h>

int main(void) {
    raftbus_client* client;
    raftbus_key_version seen;
    size_t size;
    const uint64_t on = 1;
    if (raftbus_open(NULL, NULL, 0, 0, &client, NULL) ||
        raftbus_configure(client, "key-versions", &on, NULL, NULL) ||
        raftbus_set(client, "job/1", 5, "new", 3, NULL, NULL) ||
        raftbus_set_existing(client, "job/1", 5, "done", 4, NULL, NULL) ||
        raftbus_get_versioned(client, "job/1", 5, NULL, 0, &size, &seen, NULL))
        return 1;
    printf("version %d\n", (int)seen.version);

    const raftbus_range jobs = raftbus_range_prefix("job/", 4);
    raftbus_value *txn = raftbus_map("TXN"), *reply;
    raftbus_append(txn, "if", raftbus_when_value(jobs, RAFTBUS_EQUAL, "done", 4));
    raftbus_append(txn, "then", raftbus_range_map("DELETE", jobs));
    if (raftbus_call(client, txn, NULL, 0, &reply, NULL)) return 1;
    printf("all done: %d\n", raftbus_bool(raftbus_field(reply, "succeeded")));
    raftbus_free(reply);
    raftbus_free(txn);
    raftbus_close(client);
}
