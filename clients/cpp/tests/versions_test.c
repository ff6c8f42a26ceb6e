/* SPDX-License-Identifier: MPL-2.0
 * versions_test: the C functions for cluster versions 9 to 11, against a real cluster. */
#undef NDEBUG
#include <assert.h>
#include <raftbus.h>
#include <string.h>

static raftbus_client* client;
static raftbus_error error;

static uint64_t number_in(const raftbus_value* map, const char* field) {
    return raftbus_number(raftbus_field(map, field));
}

static int is_text(const raftbus_value* value, const char* text) {
    return value && strcmp(raftbus_bytes(value, NULL), text) == 0;
}

static const raftbus_value* item_in(const raftbus_value* map, const char* list, size_t index) {
    return raftbus_item(raftbus_field(map, list), index);
}

static uint64_t set(const char* key, const char* value) {
    uint64_t revision;
    assert(!raftbus_set(client, key, strlen(key), value, strlen(value), &revision, &error));
    return revision;
}

/* Frees the condition. */
static int holds(raftbus_value* condition) {
    raftbus_value *txn = raftbus_map("TXN"), *reply;
    raftbus_append(txn, "if", condition);
    assert(!raftbus_call(client, txn, NULL, 0, &reply, &error));
    const int succeeded = raftbus_bool(raftbus_field(reply, "succeeded"));
    raftbus_free(reply);
    raftbus_free(txn);
    return succeeded;
}

static void settings_turn_versions_on(void) {
    const uint64_t on = 1, revisions = 10000;
    raftbus_key_version version;
    size_t size;
    assert(!raftbus_configure(client, "key-versions", NULL, NULL, &error));
    assert(raftbus_get_versioned(client, "k", 1, NULL, 0, &size, &version, &error) ==
           RAFTBUS_UNSUPPORTED);
    assert(!raftbus_configure(client, "key-versions", &on, NULL, &error));
    assert(!raftbus_configure(client, "history-revisions", &revisions, NULL, &error));
    assert(!raftbus_get_versioned(client, "k", 1, NULL, 0, &size, &version, &error));
    assert(version.revision == 0 && version.version == 0);
}

static void writes_count_versions(void) {
    char buffer[] = "..";
    size_t size;
    uint64_t lease, revision;
    raftbus_key_version version;
    raftbus_value* result;
    assert(raftbus_set_existing(client, "k", 1, "", 0, NULL, &error) == RAFTBUS_CONDITION_FAILED);
    const uint64_t created = set("k", "1");
    assert(!raftbus_set_existing(client, "k", 1, "22", 2, NULL, &error));
    assert(!raftbus_grant_lease(client, 0, 600000, &lease, &error));
    assert(!raftbus_set_keep_value(client, "k", 1, 0, lease, &revision, &error));
    assert(!raftbus_get_versioned(client, "k", 1, buffer, 1, &size, &version, &error));
    assert(size == 2 && strcmp(buffer, "2.") == 0 && version.revision == revision);
    assert(version.created == created && version.version == 3 && version.lease == lease);

    assert(!raftbus_swap_versioned(client, "k", 1, "4", 1, &result, &error));
    assert(number_in(raftbus_field(result, "previous"), "lease") == lease);
    raftbus_free(result);
    assert(!raftbus_history(client, "k", 1, 0, 0, 1, &result, &error));
    assert(number_in(item_in(result, "events", 0), "prev_lease") == lease);
    assert(raftbus_bool(raftbus_field(result, "more")));
    raftbus_free(result);
    assert(!raftbus_take_versioned(client, "k", 1, &result, &error));
    assert(number_in(raftbus_field(result, "previous"), "version") == 4);
    raftbus_free(result);
}

static void ranges_are_read_and_watched_with_versions(void) {
    const raftbus_range keys = raftbus_range_from("r/", 2);
    raftbus_stream *changes, *items, *pages;
    raftbus_value* element;
    const uint64_t created = set("r/b", "1");
    assert(!raftbus_watch_keys(client, keys, RAFTBUS_WITH_VERSION | RAFTBUS_PREVIOUS, created,
                               &changes, &error));
    set("r/b", "2");
    set("r/a", "1");
    assert(!raftbus_next(changes, &element, &error));
    assert(number_in(element, "version") == 2 && number_in(element, "created") == created);
    assert(number_in(raftbus_field(element, "previous"), "version") == 1);
    raftbus_free(element);

    assert(!raftbus_scan_keys(client, keys, RAFTBUS_WITH_VERSION | RAFTBUS_REVERSE, 0, &items,
                              &error));
    assert(!raftbus_next(items, &element, &error) && number_in(element, "version") == 2);
    raftbus_free(element);
    assert(!raftbus_pages_keys(client, keys, 0, created, &pages, &error));
    assert(!raftbus_next(pages, &element, &error));
    assert(raftbus_count(raftbus_field(element, "items")) == 1);
    raftbus_free(element);
    assert(!raftbus_sorted_keys(client, keys, RAFTBUS_CREATED, 0, 1, 0, &element, &error));
    assert(is_text(raftbus_field(item_in(element, "items", 0), "key"), "r/b"));
    raftbus_free(element);

    uint64_t count;
    const raftbus_range before_b = raftbus_range_between("r/", 2, "r/b", 3);
    assert(!raftbus_count_keys(client, before_b, 0, &count, &error) && count == 1);
    assert(!raftbus_delete_keys(client, keys, &count, NULL, &error) && count == 2);
    raftbus_stream_free(changes);
    raftbus_stream_free(items);
    raftbus_stream_free(pages);
}

static void transactions_compare_and_nest(void) {
    const raftbus_range a = raftbus_range_key("t/a", 3), both = raftbus_range_prefix("t/", 2);
    const uint64_t created = set("t/a", "1");
    set("t/a", "2");
    set("t/b", "3");
    assert(holds(raftbus_when_number(a, RAFTBUS_KEY_VERSION, RAFTBUS_EQUAL, 2)));
    assert(!holds(raftbus_when_number(both, RAFTBUS_KEY_VERSION, RAFTBUS_EQUAL, 2)));
    assert(holds(raftbus_when_number(a, RAFTBUS_CREATED, RAFTBUS_EQUAL, created)));
    assert(holds(raftbus_when_number(both, RAFTBUS_REVISION, RAFTBUS_GREATER, created)));
    assert(!holds(raftbus_when_number(a, RAFTBUS_LEASE, RAFTBUS_NOT_EQUAL, 0)));
    assert(holds(raftbus_when_value(both, RAFTBUS_LESS, "4", 1)));

    raftbus_value *outer = raftbus_map("TXN"), *inner = raftbus_map("TXN"), *reply;
    raftbus_value* scan = raftbus_range_map("SCAN", both);
    raftbus_put_bool(scan, "whole", 1);
    raftbus_append(inner, "then", scan);
    raftbus_append(outer, "then", inner);
    assert(!raftbus_call(client, outer, NULL, 0, &reply, &error));
    const raftbus_value* page = item_in(item_in(reply, "results", 0), "results", 0);
    assert(raftbus_count(raftbus_field(page, "items")) == 2);
    raftbus_free(reply);
    raftbus_free(outer);
}

static void a_lease_has_a_chosen_id_and_lists_its_keys(void) {
    uint64_t id, deleted;
    raftbus_value* list;
    assert(!raftbus_grant_lease(client, UINT64_MAX, 600000, &id, &error) && id == UINT64_MAX);
    assert(raftbus_grant_lease(client, id, 600000, NULL, &error) == RAFTBUS_CONDITION_FAILED);
    assert(!raftbus_lease_keys(client, id, raftbus_range_prefix("", 0), &list, &error));
    assert(list && raftbus_count(list) == 0);
    raftbus_free(list);
    set("leased", "");
    assert(!raftbus_set_keep_value(client, "leased", 6, 0, id, NULL, &error));
    assert(!raftbus_lease_keys(client, id, raftbus_range_prefix("", 0), &list, &error));
    assert(raftbus_count(list) == 1 && is_text(raftbus_item(list, 0), "leased"));
    raftbus_free(list);

    assert(!raftbus_restore_lease(client, id, 7200000, 3600000, 0, &error));
    assert(!raftbus_list_leases(client, id - 1, &list, &error));
    assert(number_in(item_in(list, "leases", 0), "ttl_ms") == 7200000);
    raftbus_free(list);
    assert(!raftbus_renew_lease(client, id, &error));
    assert(!raftbus_revoke_lease(client, id, &deleted, &error) && deleted == 1);
    assert(raftbus_renew_lease(client, id, &error) == RAFTBUS_LEASE_EXPIRED);
}

static void revisions_are_compacted_and_skipped(void) {
    uint64_t count;
    const uint64_t old = set("c", "1"), newer = set("c", "2");
    assert(!raftbus_compact(client, newer, NULL, &error));
    assert(raftbus_count_keys(client, raftbus_range_key("c", 1), old, &count, &error) ==
           RAFTBUS_COMPACTED);
    assert(!raftbus_skip_revisions(client, newer + 1000, NULL, &error));
    assert(set("c", "3") > newer + 1000);
}

static void wrong_arguments_send_nothing(void) {
    const raftbus_range zeroed = {0}, all = raftbus_range_prefix("", 0);
    raftbus_stream* stream;
    raftbus_value* page;
    assert(raftbus_delete_keys(client, zeroed, NULL, NULL, &error) == RAFTBUS_BAD_CALL);
    assert(raftbus_delete_keys(client, raftbus_range_from(NULL, 1), NULL, NULL, &error) ==
           RAFTBUS_BAD_CALL);
    assert(!raftbus_when_value(zeroed, RAFTBUS_EQUAL, "", 0) && !raftbus_range_map("SCAN", zeroed));
    assert(raftbus_watch_keys(client, all, RAFTBUS_PREFIX, RAFTBUS_FROM_NOW, &stream, &error) ==
           RAFTBUS_BAD_CALL);
    assert(raftbus_scan_keys(client, all, 64, 0, &stream, &error) == RAFTBUS_BAD_CALL && !stream);
    assert(raftbus_sorted_keys(client, all, RAFTBUS_LEASE, 0, 1, 0, &page, &error) ==
           RAFTBUS_BAD_CALL);
    assert(raftbus_configure(client, NULL, NULL, NULL, &error) == RAFTBUS_BAD_CALL);
}

int main(void) {
    assert(!raftbus_open(NULL, NULL, 30000, 0, &client, &error));
    settings_turn_versions_on();
    writes_count_versions();
    ranges_are_read_and_watched_with_versions();
    transactions_compare_and_nest();
    a_lease_has_a_chosen_id_and_lists_its_keys();
    revisions_are_compacted_and_skipped();
    wrong_arguments_send_nothing();
    raftbus_close(client);
}
