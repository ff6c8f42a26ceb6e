// SPDX-License-Identifier: MPL-2.0
// Sends a transaction from an event loop (docs/clients/c.md).
//
//   cc event_loop.c $(pkg-config --cflags --libs raftbus) && ./a.out

#include <poll.h>
#include <raftbus.h>
#include <stdio.h>

static void on_reply(void* waiting, const raftbus_value* reply, const raftbus_error* error) {
    if (error)
        printf("%s\n", error->message);
    else
        printf("taken: %d\n", raftbus_bool(raftbus_field(reply, "succeeded")));
    *(int*)waiting = 0;
}

int main(void) {
    raftbus_client* client;
    if (raftbus_open(NULL, NULL, 0, 0, &client, NULL)) return 1;

    raftbus_value *txn = raftbus_map("TXN"), *absent = raftbus_map(NULL), *set = raftbus_map("SET");
    raftbus_put_text(absent, "key", "seat/7");
    raftbus_put_bool(absent, "present", 0);
    raftbus_put_text(set, "key", "seat/7");
    raftbus_put_text(set, "value", "Ada");
    raftbus_append(txn, "if", absent);
    raftbus_append(txn, "then", set);

    int waiting = raftbus_send(client, txn, NULL, 0, on_reply, &waiting, NULL) == RAFTBUS_OK;
    raftbus_free(txn);
    while (waiting) {
        poll(&(struct pollfd){raftbus_fd(client), POLLIN, 0}, 1, -1);
        raftbus_dispatch(client);
    }
    raftbus_close(client);
}
