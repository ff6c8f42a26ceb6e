/* SPDX-License-Identifier: MPL-2.0
 * The C program for tests/system/client_libraries/scenarios.py, which describes each scenario. */
#include <poll.h>
#include <raftbus.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { kLongTtlMs = 600000, kNoLimit = -1, kRows = 1500, kRowBytes = 10000 };

static raftbus_client* client;
static raftbus_error error;

static void must(raftbus_code code) {
    if (code == RAFTBUS_OK) return;
    fprintf(stderr, "%s\n", error.message);
    abort();
}

static void await_harness(void) {
    while (getchar() != '\n' && !feof(stdin)) continue;
}

/* A message begins with its code and a colon. */
static void print_outcome(raftbus_code code) {
    const char* text = code == RAFTBUS_OK ? "ok" : error.message;
    printf("%.*s\n", (int)strcspn(text, ":"), text);
}

static void print_failure(raftbus_code code) {
    const size_t length = strcspn(error.message, ":");
    if (code != RAFTBUS_OK)
        printf("%.*s%s\n", (int)length, error.message, error.message + length + 1);
}

static void print_state(const raftbus_lock* lock) {
    puts(raftbus_lock_held(lock) ? "held" : "lost");
}

static void print_value_of_k(void) {
    char value[64];
    size_t size = 0;
    uint64_t revision = 0;
    must(raftbus_get(client, "k", 1, value, sizeof value, &size, &revision, &error));
    printf("%.*s\n", (int)size, value);
}

static raftbus_code set(const char* key, const char* value) {
    return raftbus_set(client, key, strlen(key), value, strlen(value), NULL, &error);
}

/* Sends the request, and frees it. */
static raftbus_code call(raftbus_value* request, uint32_t timeout_ms) {
    const raftbus_code code = raftbus_call(client, request, NULL, timeout_ms, NULL, &error);
    raftbus_free(request);
    return code;
}

static raftbus_code get_k(uint32_t timeout_ms) {
    raftbus_value* request = raftbus_map("GET");
    raftbus_put_text(request, "key", "k");
    return call(request, timeout_ms);
}

static raftbus_lock* take(const char* name, uint32_t ttl_ms) {
    raftbus_lock* lock = NULL;
    must(raftbus_lock_take(client, name, ttl_ms, kNoLimit, &lock, &error));
    return lock;
}

static void await_loss(const raftbus_lock* lock) {
    while (raftbus_lock_held(lock)) poll(NULL, 0, 10);
    print_state(lock);
}

static raftbus_stream* watch(const char* key) {
    raftbus_stream* changes = NULL;
    must(raftbus_watch(client, key, strlen(key), 0, RAFTBUS_FROM_NOW, &changes, &error));
    return changes;
}

static void count_write(void* written, const raftbus_value* reply, const raftbus_error* failure) {
    if (reply == NULL || failure != NULL) abort();
    ++*(int*)written;
}

static void lock_outlasts_own_writes(void) {
    static char value[kRowBytes];
    raftbus_lock* lock = take("job", 4000);
    struct pollfd replies = {raftbus_fd(client), POLLIN, 0};
    int written = 0;
    memset(value, '~', sizeof value);
    for (int row = 0; row < kRows; ++row) {
        char key[32];
        raftbus_value* request = raftbus_map("SET");
        snprintf(key, sizeof key, "row/%d", row);
        raftbus_put_text(request, "key", key);
        raftbus_put_bytes(request, "value", value, sizeof value);
        must(raftbus_send(client, request, NULL, 0, count_write, &written, &error));
        raftbus_free(request);
    }
    while (written < kRows) {
        poll(&replies, 1, kNoLimit);
        raftbus_dispatch(client);
    }
    print_state(lock);
    print_outcome(raftbus_lock_release(lock, &error));
}

static void default_ttl_follows_failover(void) {
    raftbus_lock* usual = take("default", 0);
    raftbus_lock* chosen = take("explicit", 60000);
    print_state(usual);
    await_harness();
    must(raftbus_lock_release(usual, &error));
    must(raftbus_lock_release(chosen, &error));
}

static void lock_excludes_raw_holder(void) {
    raftbus_lock* lock = NULL;
    print_failure(raftbus_lock_take(client, "job", 0, 0, &lock, &error));
    lock = take("job", 0);
    print_state(lock);
    await_harness();
    must(raftbus_lock_release(lock, &error));
}

static void restore_ends_lock(void) {
    raftbus_lock* lock = take("job", kLongTtlMs);
    print_state(lock);
    await_loss(lock);
    print_outcome(raftbus_lock_release(lock, &error));
}

static void hold_job_across_a_pause(void) {
    raftbus_lock* lock = take("job", kLongTtlMs);
    print_state(lock);
    await_harness();
    print_state(lock);
    must(raftbus_lock_release(lock, &error));
}

static void lock_after_restore_holds(void) {
    must(set("k", "1"));
    puts("ready");
    await_harness();
    hold_job_across_a_pause();
}

static void watch_starts_at_its_call(void) {
    for (int number = 0; number < 20; ++number) {
        char key[32];
        snprintf(key, sizeof key, "k/%d", number);
        raftbus_stream* changes = watch(key);
        raftbus_value* change = NULL;
        must(set(key, "first"));
        must(set(key, "second"));
        must(raftbus_next(changes, &change, &error));
        puts(raftbus_bytes(raftbus_field(change, "value"), NULL));
        raftbus_free(change);
        raftbus_stream_free(changes);
    }
}

static void client_stays_with_its_cluster(void) {
    must(set("k", "mine"));
    puts("ready");
    await_harness();
    print_failure(get_k(3000));
    await_harness();
    print_value_of_k();
}

static void client_follows_successor(void) {
    raftbus_lock* lock = take("job", kLongTtlMs);
    raftbus_stream* changes = watch("k");
    raftbus_value* change = NULL;
    puts("ready");
    await_loss(lock);
    print_outcome(raftbus_next(changes, &change, &error));
    print_outcome(set("k", "moved"));
    raftbus_stream_free(changes);
    raftbus_lock_release(lock, NULL);
}

static void client_precedes_its_cluster(void) {
    print_outcome(call(raftbus_map("STATUS"), 0));
    hold_job_across_a_pause();
}

static void print_keys(uint64_t limit, unsigned flags) {
    raftbus_stream* items = NULL;
    must(
        raftbus_scan_first(client, raftbus_range_prefix("p/", 2), limit, flags, 0, &items, &error));
    for (const char* separator = "";; separator = " ") {
        raftbus_value* item = NULL;
        must(raftbus_next(items, &item, &error));
        if (item == NULL) break;
        printf("%s%s", separator, raftbus_bytes(raftbus_field(item, "key"), NULL));
        raftbus_free(item);
    }
    puts("");
    raftbus_stream_free(items);
}

static void scan_has_limit(void) {
    print_keys(3, 0);
    print_keys(3, RAFTBUS_ANY_REVISION); /* C cannot choose the size of a page. */
    print_keys(2, RAFTBUS_REVERSE);
    print_keys(100, 0);
}

static void set_if_absent(void) {
    print_outcome(raftbus_set_if_absent(client, "k", 1, "first", 5, NULL, &error));
    print_outcome(raftbus_set_if_absent(client, "k", 1, "second", 6, NULL, &error));
    print_value_of_k();
}

static void wrong_port_is_not_blamed_on_key(void) {
    print_failure(get_k(2000));
}

static void empty_prefix_deletes_nothing(void) {
    raftbus_value *outer = raftbus_map("TXN"), *nested = raftbus_map("TXN");
    print_outcome(raftbus_delete_keys(client, raftbus_range_prefix("", 0), NULL, NULL, &error));
    raftbus_append(nested, "else", raftbus_range_map("DELETE", raftbus_range_prefix("", 0)));
    raftbus_append(outer, "then", nested);
    print_outcome(call(outer, 0));
    await_harness();
    print_outcome(raftbus_delete_keys(client, raftbus_range_from("", 0), NULL, NULL, &error));
}

/* Reads the changes up to that value. */
static raftbus_code await_value(raftbus_stream* changes, const char* value) {
    for (int seen = 0; !seen;) {
        raftbus_value* change = NULL;
        const raftbus_code code = raftbus_next(changes, &change, &error);
        if (code != RAFTBUS_OK) return code;
        seen = strcmp(raftbus_bytes(raftbus_field(change, "value"), NULL), value) == 0;
        raftbus_free(change);
    }
    return RAFTBUS_OK;
}

static void application(void) {
    const char* const key = "shop/c";
    raftbus_lock* lock = take(key, kLongTtlMs);
    raftbus_stream* changes = watch(key);
    puts("ready");
    for (char value[64]; scanf("%63s", value) == 1; puts("works")) {
        for (;;) {
            while (set(key, value) != RAFTBUS_OK) poll(NULL, 0, 100);
            const raftbus_code code = await_value(changes, value);
            if (code == RAFTBUS_OK) break;
            print_outcome(code);
            raftbus_stream_free(changes);
            changes = watch(key);
        }
        if (raftbus_lock_held(lock)) continue;
        puts("lost");
        raftbus_lock_release(lock, NULL);
        lock = take(key, kLongTtlMs);
    }
    raftbus_stream_free(changes);
    raftbus_lock_release(lock, NULL);
}

static const struct {
    const char* name;
    void (*run)(void);
} kScenarios[] = {{"lock_outlasts_own_writes", lock_outlasts_own_writes},
                  {"default_ttl_follows_failover", default_ttl_follows_failover},
                  {"lock_excludes_raw_holder", lock_excludes_raw_holder},
                  {"restore_ends_lock", restore_ends_lock},
                  {"lock_after_restore_holds", lock_after_restore_holds},
                  {"watch_starts_at_its_call", watch_starts_at_its_call},
                  {"client_stays_with_its_cluster", client_stays_with_its_cluster},
                  {"client_follows_successor", client_follows_successor},
                  {"client_precedes_its_cluster", client_precedes_its_cluster},
                  {"scan_has_limit", scan_has_limit},
                  {"empty_prefix_deletes_nothing", empty_prefix_deletes_nothing},
                  {"application", application},
                  {"set_if_absent", set_if_absent},
                  {"wrong_port_is_not_blamed_on_key", wrong_port_is_not_blamed_on_key}};

int main(int count, char** arguments) {
    setvbuf(stdout, NULL, _IOLBF, 0);
    for (size_t i = 0; count == 2 && i < sizeof kScenarios / sizeof kScenarios[0]; ++i) {
        if (strcmp(arguments[1], kScenarios[i].name) != 0) continue;
        must(raftbus_open(NULL, NULL, 60000, 0, &client, &error));
        kScenarios[i].run();
        raftbus_close(client);
        return 0;
    }
    return 2;
}
