/* SPDX-License-Identifier: MPL-2.0
 * client_test: raftbus.h against the real cluster and the lossy proxy of tests/system.
 * Owns: what the C functions add to the C++ client: buffers, handles, callbacks, wrong arguments. */
#undef NDEBUG
#include <assert.h>
#include <poll.h>
#include <raftbus.h>
#include <stdlib.h>
#include <string.h>

static raftbus_client* client;
static raftbus_error error;

struct heard {
    int times;
    raftbus_code code;
    uint64_t revision;
};

static void hear(void* user, const raftbus_value* value, const raftbus_error* failure) {
    struct heard* heard = user;
    *heard = (struct heard){heard->times + 1, failure ? failure->code : RAFTBUS_OK,
                            raftbus_number(raftbus_field(value, "revision"))};
}

static int readable(int timeout_ms) {
    return poll(&(struct pollfd){raftbus_fd(client), POLLIN, 0}, 1, timeout_ms);
}

static int says(const raftbus_value* map, const char* field, const char* text) {
    return strcmp(raftbus_bytes(raftbus_field(map, field), NULL), text) == 0;
}

static raftbus_value* set_request(const char* key) {
    raftbus_value* set = raftbus_map("SET");
    raftbus_put_text(set, "key", key);
    raftbus_put_bytes(set, "value", NULL, 0);
    return set;
}

static void a_value_never_exceeds_its_buffer(void) {
    char buffer[] = "....";
    size_t size;
    uint64_t written, revision;
    assert(!raftbus_set(client, "k\0", 2, "a\0cd", 4, &written, &error));
    assert(!raftbus_get(client, "k\0", 2, buffer, 3, &size, &revision, &error));
    assert(size == 4 && revision == written && memcmp(buffer, "a\0c.", 4) == 0);
    assert(!raftbus_delete(client, "k\0", 2, &revision, NULL) && revision > written);
    assert(!raftbus_get(client, "k\0", 2, NULL, 0, &size, &revision, &error));
    assert(size == 0 && revision == 0);
}

static void a_failed_condition_names_the_revision(void) {
    raftbus_value *set = set_request("c"), *reply;
    raftbus_put_number(set, "if_revision", 7);
    raftbus_put_number(set, "if_revision", 0);
    assert(!raftbus_call(client, set, NULL, 0, &reply, &error));
    assert(raftbus_call(client, set, NULL, 0, NULL, &error) == RAFTBUS_CONDITION_FAILED);
    assert(error.revision == raftbus_number(raftbus_field(reply, "revision")));
    assert(error.revision > 0 && !error.maybe_executed);
    raftbus_free(reply);
    raftbus_free(set);
}

static void a_new_value_keeps_the_ttl(void) {
    raftbus_value* set = set_request("timed");
    int found;
    uint64_t ttl_ms, lease;
    assert(!raftbus_ttl(client, "timed", 5, &found, &ttl_ms, NULL, &error) && !found);
    raftbus_put_number(set, "ttl_ms", 3600000);
    assert(!raftbus_call(client, set, NULL, 0, NULL, &error));
    assert(!raftbus_set_keep_ttl(client, "timed", 5, "new", 3, NULL, &error));
    assert(!raftbus_ttl(client, "timed", 5, &found, &ttl_ms, &lease, &error));
    assert(found && ttl_ms > 0 && ttl_ms <= 3600000 && lease == 0);
    raftbus_free(set);
}

static void wrong_arguments_are_named(void) {
    raftbus_client* other;
    assert(raftbus_open("host:0", NULL, 0, 0, &other, &error) == RAFTBUS_BAD_CALL && !other);
    assert(strstr(error.message, "is not a port"));
    assert(raftbus_set(client, NULL, 1, "", 0, NULL, &error) == RAFTBUS_BAD_CALL);
    assert(strstr(error.message, "key is NULL"));
    assert(raftbus_set(NULL, "k", 1, "", 0, NULL, NULL) == RAFTBUS_BAD_CALL);
    raftbus_value* spoilt = set_request("spoilt");
    raftbus_put_text(spoilt, "if_value", NULL);
    assert(raftbus_call(client, spoilt, NULL, 0, NULL, &error) == RAFTBUS_BAD_CALL);
    raftbus_value* txn = raftbus_map("TXN");
    raftbus_append(txn, "then", spoilt);
    assert(raftbus_call(client, txn, NULL, 0, NULL, &error) == RAFTBUS_BAD_CALL);
    raftbus_free(txn);
}

static void a_write_without_a_reply_is_unknown(void) {
    raftbus_client* lossy;
    assert(!raftbus_open(getenv("LOSSY_PROXY"), "proxy.key", 30000, RAFTBUS_NO_DISCOVERY, &lossy,
                         &error));
    assert(!raftbus_set(lossy, "a/lost-once", 11, "", 0, NULL, &error));
    raftbus_value* set = set_request("b/lost");
    assert(raftbus_call(lossy, set, NULL, 10, NULL, &error) == RAFTBUS_TIMEOUT);
    assert(error.maybe_executed);
    raftbus_free(set);
    raftbus_close(lossy);
}

static void callbacks_wait_behind_the_descriptor(void) {
    struct heard heard = {0};
    raftbus_value* noop = raftbus_map("NO-OP");
    assert(!readable(0) && !raftbus_send(client, noop, NULL, 0, hear, &heard, &error));
    raftbus_free(noop);
    assert(readable(30000) == 1 && heard.times == 0);
    assert(raftbus_dispatch(client) == 1 && heard.times == 1 && heard.revision > 0);
    assert(!readable(0) && raftbus_dispatch(client) == 0);
}

static void a_scan_ends_and_a_watch_is_cancelled(void) {
    raftbus_stream *items, *changes;
    raftbus_value* element;
    uint64_t revision;
    assert(!raftbus_set(client, "s/1", 3, "one", 3, &revision, &error));
    assert(!raftbus_scan(client, "s/", 2, &items, &error));
    assert(!raftbus_next(items, &element, &error) && says(element, "value", "one"));
    raftbus_free(element);
    assert(!raftbus_next(items, &element, &error) && !element);
    assert(!raftbus_watch(client, "s/1", 3, 0, revision - 1, &changes, &error));
    assert(!raftbus_next(changes, &element, &error) && says(element, "event", "set"));
    raftbus_free(element);
    raftbus_cancel(changes);
    assert(!raftbus_next(changes, &element, &error) && !element);
    raftbus_stream_free(items);
    raftbus_stream_free(changes);
    assert(!raftbus_watch_range(client, "s/0", 3, "s/2", 3, 0, revision - 1, &changes, &error));
    assert(!raftbus_next(changes, &element, &error) && says(element, "key", "s/1"));
    raftbus_free(element);
    raftbus_stream_free(changes);
}

static void a_lock_guards_a_transaction(void) {
    raftbus_lock *lock, *second;
    raftbus_value *txn = raftbus_map("TXN"), *reply;
    assert(!raftbus_lock_take(client, "l", 60000, -1, &lock, &error) && raftbus_lock_held(lock));
    assert(raftbus_lock_take(client, "l", 60000, 0, &second, &error) == RAFTBUS_LOCK_HELD);
    raftbus_append(txn, "if", raftbus_lock_guard(lock));
    raftbus_append(txn, "then", set_request("guarded"));
    assert(!raftbus_call(client, txn, NULL, 0, &reply, &error));
    const raftbus_value* results = raftbus_field(reply, "results");
    assert(raftbus_bool(raftbus_field(reply, "succeeded")) && raftbus_count(results) == 1);
    assert(raftbus_number(raftbus_field(raftbus_item(results, 0), "revision")) >
           raftbus_lock_token(lock));
    assert(!raftbus_delete(client, "lock/l", 6, NULL, &error));
    assert(raftbus_lock_release(lock, &error) == RAFTBUS_LOCK_LOST);
    raftbus_free(reply);
    raftbus_free(txn);
}

static void a_lease_takes_its_key_along(void) {
    raftbus_lease* lease;
    raftbus_stream *pages, *changes;
    raftbus_value *set = set_request("leased/b"), *renew = raftbus_map("RENEW"), *got;
    assert(!raftbus_lease_keep(client, 60000, &lease, &error) && raftbus_lease_alive(lease));
    raftbus_put_number(set, "lease", raftbus_lease_id(lease));
    raftbus_append_number(renew, "leases", raftbus_lease_id(lease));
    assert(!raftbus_call(client, renew, NULL, 0, &got, &error));
    assert(raftbus_number(raftbus_field(raftbus_item(raftbus_field(got, "leases"), 0), "ttl_ms")));
    raftbus_free(got);
    assert(!raftbus_set(client, "leased/a", 8, "", 0, NULL, &error));
    assert(!raftbus_call(client, set, NULL, 0, NULL, &error));

    assert(!raftbus_pages(client, "leased/", 7, RAFTBUS_REVERSE, 0, &pages, &error));
    assert(!raftbus_next(pages, &got, &error));
    assert(says(raftbus_item(raftbus_field(got, "items"), 0), "key", "leased/b"));
    assert(raftbus_number(raftbus_field(got, "at")) > 0);
    raftbus_free(got);

    const unsigned flags = RAFTBUS_PREFIX | RAFTBUS_PREVIOUS | RAFTBUS_ONLY_DELETES;
    assert(!raftbus_watch(client, "leased/", 7, flags, RAFTBUS_FROM_NOW, &changes, &error));
    raftbus_put_text(set, "value", "last");
    assert(!raftbus_call(client, set, NULL, 0, NULL, &error));
    assert(!raftbus_lease_revoke(lease, &error));
    assert(raftbus_call(client, set, NULL, 0, NULL, &error) == RAFTBUS_LEASE_EXPIRED);
    assert(!raftbus_next(changes, &got, &error));
    assert(says(raftbus_field(got, "previous"), "value", "last"));
    raftbus_free(got);
    raftbus_free(set);
    raftbus_free(renew);
    raftbus_stream_free(pages);
    raftbus_stream_free(changes);
}

struct reader {
    raftbus_stream* stream;
    struct heard replies;
    int elements[3]; /* by the number of replies that came before them */
};

static void read_on(void* user, const raftbus_value* element, const raftbus_error* failure) {
    struct reader* reader = user;
    assert(!failure);
    if (!element) return;
    ++reader->elements[reader->replies.times];
    assert(!raftbus_next_later(reader->stream, read_on, reader, &error));
}

/* Neither a stream nor the replies may fall behind while the program is busy. */
static void one_reply_follows_256_received_elements(void) {
    static struct reader reader;
    raftbus_value *first, *set = set_request("other");
    for (int number = 0; number <= 300; ++number) {
        const char key[] = {'p', '/', (char)(number / 100), (char)(number % 100)};
        assert(!raftbus_set(client, key, sizeof key, "", 0, NULL, &error));
    }
    assert(!raftbus_scan(client, "p/", 2, &reader.stream, &error));
    assert(!raftbus_next(reader.stream, &first, &error));
    assert(!raftbus_send(client, set, NULL, 0, hear, &reader.replies, &error));
    assert(!raftbus_send(client, set, NULL, 0, hear, &reader.replies, &error));
    assert(!raftbus_call(client, set, NULL, 0, NULL, &error) && readable(30000));
    assert(!raftbus_next_later(reader.stream, read_on, &reader, &error));
    while (reader.replies.times < 2 && readable(30000)) raftbus_dispatch(client);
    assert(reader.replies.times == 2);
    assert(reader.elements[0] == 256 && reader.elements[1] == 300 - 256);
    raftbus_free(first);
    raftbus_free(set);
    raftbus_stream_free(reader.stream);
}

static void closing_runs_the_callbacks_that_are_left(void) {
    struct heard heard = {0};
    raftbus_stream* changes;
    assert(!raftbus_watch(client, "quiet", 5, 0, RAFTBUS_FROM_NOW, &changes, &error));
    assert(!raftbus_next_later(changes, hear, &heard, &error));
    raftbus_close(client);
    assert(heard.times == 1 && heard.code == RAFTBUS_CLOSED);
    assert(raftbus_next_later(changes, hear, &heard, &error) == RAFTBUS_CLOSED);
    raftbus_stream_free(changes);
}

int main(void) {
    assert(!raftbus_open(NULL, NULL, 30000, 0, &client, &error));
    a_value_never_exceeds_its_buffer();
    a_failed_condition_names_the_revision();
    a_new_value_keeps_the_ttl();
    wrong_arguments_are_named();
    a_write_without_a_reply_is_unknown();
    callbacks_wait_behind_the_descriptor();
    a_scan_ends_and_a_watch_is_cancelled();
    a_lock_guards_a_transaction();
    a_lease_takes_its_key_along();
    one_reply_follows_256_received_elements();
    closing_runs_the_callbacks_that_are_left();
}
