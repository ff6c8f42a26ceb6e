/* SPDX-License-Identifier: MPL-2.0
 * torture: the driver that tests/system/client_libraries/torture.py describes, with one thread that polls.
 * Owns: the load; not the verdict. */
#include <inttypes.h>
#include <poll.h>
#include <raftbus.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct writer {
    int keys;
    char key[2][32];
    uint64_t count;
};

static raftbus_client* client;
static raftbus_stream* changes;
static raftbus_error failure;
static int writing, stopping, watching = 1;

static void die(const raftbus_error* error) {
    fprintf(stderr, "%s\n", error->message);
    _Exit(1);
}

static void must(raftbus_code code) {
    if (code != RAFTBUS_OK) die(&failure);
}

static void on_written(void* user, const raftbus_value* reply, const raftbus_error* error);

static raftbus_value* set_request(const char* key, uint64_t count) {
    char value[32];
    snprintf(value, sizeof value, "%" PRIu64, count);
    raftbus_value* set = raftbus_map("SET");
    raftbus_put_text(set, "key", key);
    raftbus_put_bytes(set, "value", value, strlen(value));
    return set;
}

static void write_next(struct writer* writer) {
    raftbus_value* request = set_request(writer->key[0], ++writer->count);
    if (writer->keys == 2) {
        raftbus_value* txn = raftbus_map("TXN");
        raftbus_append(txn, "then", request);
        raftbus_append(txn, "then", set_request(writer->key[1], writer->count));
        request = txn;
    }
    must(raftbus_send(client, request, NULL, 0, on_written, writer, &failure));
    raftbus_free(request);
}

static void on_written(void* user, const raftbus_value* reply, const raftbus_error* error) {
    struct writer* writer = user;
    if (error) die(error);
    for (int i = 0; i < writer->keys; ++i)
        printf("wrote %s %" PRIu64 " %" PRIu64 "\n", writer->key[i], writer->count,
               raftbus_number(raftbus_field(reply, "revision")));
    if (!stopping)
        write_next(writer);
    else if (--writing == 0)
        must(raftbus_delete(client, "t/0/a", 5, NULL, &failure));
}

static void on_change(void* user, const raftbus_value* change, const raftbus_error* error) {
    if (error) die(error);
    watching = strcmp(raftbus_bytes(raftbus_field(change, "event"), NULL), "delete") != 0;
    if (!watching) return;
    printf("saw %s %s %" PRIu64 "\n", raftbus_bytes(raftbus_field(change, "key"), NULL),
           raftbus_bytes(raftbus_field(change, "value"), NULL),
           raftbus_number(raftbus_field(change, "revision")));
    must(raftbus_next_later(changes, on_change, user, &failure));
}

int main(int count, char** arguments) {
    if (count != 3) return 2;
    must(raftbus_open(arguments[1], NULL, 30000, 0, &client, &failure));
    must(raftbus_watch(client, "t/", 2, RAFTBUS_PREFIX, RAFTBUS_FROM_NOW, &changes, &failure));
    must(raftbus_next_later(changes, on_change, NULL, &failure));
    writing = atoi(arguments[2]);
    struct writer* writers = calloc(writing, sizeof *writers);
    for (int i = 0; i < writing; ++i) {
        writers[i].keys = 1 + i % 2;
        snprintf(writers[i].key[0], sizeof writers[i].key[0], "t/%d/a", i);
        snprintf(writers[i].key[1], sizeof writers[i].key[1], "t/%d/b", i);
        write_next(&writers[i]);
    }
    while (watching || writing > 0) {
        struct pollfd polled[] = {{raftbus_fd(client), POLLIN, 0}, {0, POLLIN, 0}};
        poll(polled, stopping ? 1 : 2, -1);
        if (polled[1].revents) stopping = 1;
        if (polled[0].revents) raftbus_dispatch(client);
    }
    raftbus_stream_free(changes);
    raftbus_close(client);
    free(writers);
}
