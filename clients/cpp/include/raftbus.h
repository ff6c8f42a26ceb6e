/* SPDX-License-Identifier: MPL-2.0
 * raftbus.h: the client for C, and for languages that call C. docs/clients/c.md has examples.
 *
 * Owns: nothing of its own: each function is one of the C++ client, which does the work.
 *
 * A function that returns raftbus_code gives RAFTBUS_OK, or fills `error` unless that is NULL. Keys
 * and values are any bytes, and all arguments are copied. Threads may share a client, a stream, a
 * lease and a lock, but must be done with it before it is closed or freed. No exception leaves a
 * function.
 */
#ifndef RAFTBUS_H
#define RAFTBUS_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif
#pragma GCC visibility push(default)
/* NOLINTBEGIN(modernize-use-using) */

typedef struct raftbus_client raftbus_client;
typedef struct raftbus_value raftbus_value; /* a request, a reply, or a part of one */
typedef struct raftbus_stream raftbus_stream;
typedef struct raftbus_lease raftbus_lease;
typedef struct raftbus_lock raftbus_lock;

typedef enum raftbus_code {
    RAFTBUS_OK = 0,
    /* From a node: docs/reference/protocol.md, "Failures". */
    RAFTBUS_OTHER = 1, /* a code that this release does not know; the message names it */
    RAFTBUS_BAD_REQUEST,
    RAFTBUS_TOO_LARGE,
    RAFTBUS_CONDITION_FAILED,
    RAFTBUS_NO_LEADER,
    RAFTBUS_BUSY,
    RAFTBUS_NO_SPACE,
    RAFTBUS_DAMAGED,
    RAFTBUS_TIMEOUT,
    RAFTBUS_COMPACTED,
    RAFTBUS_BAD_REVISION,
    RAFTBUS_UNSUPPORTED,
    RAFTBUS_UNAUTHORIZED,
    RAFTBUS_SESSION_EXPIRED,
    /* From the library. */
    RAFTBUS_UNREACHABLE,  /* no connection at the deadline; the message says why for each node */
    RAFTBUS_CLOSED,       /* the client was closed */
    RAFTBUS_LOCK_HELD,    /* another holder kept the lock for the whole wait */
    RAFTBUS_LOCK_LOST,    /* the lock may be another's */
    RAFTBUS_BAD_CALL,     /* wrong settings or arguments */
    RAFTBUS_NO_RESOURCES, /* the system gives no memory, thread or file descriptor */
    /* From a node. */
    RAFTBUS_LEASE_EXPIRED,
    RAFTBUS_QUOTA_EXCEEDED
} raftbus_code;

typedef struct raftbus_error {
    raftbus_code code;
    int maybe_executed; /* 0: nothing has changed, and never will. 1: the outcome is unknown */
    uint64_t revision;  /* RAFTBUS_CONDITION_FAILED: of the key's last write; 0: it is absent */
    char message[512];  /* "CODE: cause (executed: no)", cut to fit, with a zero at its end */
} raftbus_error;

/* ---- the client */

enum { RAFTBUS_NO_DISCOVERY = 1 }; /* use only the endpoints that are given, as behind a proxy */

/* Begins to connect, and does not wait for a node. `endpoints` is "host:port,…"; NULL:
 * $RAFTBUS_ENDPOINTS, or the local cluster. `key_file` is a path or "none"; NULL: $RAFTBUS_KEY, or
 * ~/.config/raftbus/key if it exists. `timeout_ms` is for a call with all its attempts; 0: 10 s.
 * A limit of 10 s, and no other, is extended if the nodes report that a failover can take longer.
 */
raftbus_code raftbus_open(const char* endpoints, const char* key_file, uint32_t timeout_ms,
                          unsigned flags, raftbus_client** client, raftbus_error* error);
/* As raftbus_open, but traces and `raftbus top` show `name` instead of the program's name. */
raftbus_code raftbus_open_as(const char* name, const char* endpoints, const char* key_file,
                             uint32_t timeout_ms, unsigned flags, raftbus_client** client,
                             raftbus_error* error);
/* Runs all callbacks that are left, with RAFTBUS_CLOSED if they have no outcome yet, and frees the
 * client. Do not call it from a callback. Streams, leases and locks must still be freed.
 * Takes NULL. */
void raftbus_close(raftbus_client* client);

/* ---- keys; these block */

/* Writes a key. `revision` may be NULL. */
raftbus_code raftbus_set(raftbus_client* client, const void* key, size_t key_size,
                         const void* value, size_t value_size, uint64_t* revision,
                         raftbus_error* error);
/* As raftbus_set, but an existing key fails with RAFTBUS_CONDITION_FAILED. */
raftbus_code raftbus_set_if_absent(raftbus_client* client, const void* key, size_t key_size,
                                   const void* value, size_t value_size, uint64_t* revision,
                                   raftbus_error* error);
/* As raftbus_set, but the key keeps its TTL or lease. */
raftbus_code raftbus_set_keep_ttl(raftbus_client* client, const void* key, size_t key_size,
                                  const void* value, size_t value_size, uint64_t* revision,
                                  raftbus_error* error);
/* Reads a key into `buffer`, and adds no zero. `*size` is the value's whole size: if it is above
 * `capacity`, only that many bytes were copied. `*revision` is 0 if the key is absent. */
raftbus_code raftbus_get(raftbus_client* client, const void* key, size_t key_size, void* buffer,
                         size_t capacity, size_t* size, uint64_t* revision, raftbus_error* error);
/* Reads how long a key still lives. `*found` is 0 if the key is absent. `*ttl_ms` is 0 if the key
 * does not expire, and `*lease` is 0 if it has no lease. `lease` may be NULL. */
raftbus_code raftbus_ttl(raftbus_client* client, const void* key, size_t key_size, int* found,
                         uint64_t* ttl_ms, uint64_t* lease, raftbus_error* error);
/* Deletes a key. It succeeds if the key is absent, too. `revision` may be NULL. */
raftbus_code raftbus_delete(raftbus_client* client, const void* key, size_t key_size,
                            uint64_t* revision, raftbus_error* error);

/* ---- a user's state machine; these block */

/* Sends a command, which the machine executes at most once. The reply is copied as by raftbus_get,
 * and has at most 1 MiB. A rejection returns RAFTBUS_OK, and sets `*rejected` to 1. */
raftbus_code raftbus_apply(raftbus_client* client, const void* command, size_t command_size,
                           void* buffer, size_t capacity, size_t* size, int* rejected,
                           raftbus_error* error);
/* As raftbus_apply, for a linearizable question that changes nothing. */
raftbus_code raftbus_query(raftbus_client* client, const void* question, size_t question_size,
                           void* buffer, size_t capacity, size_t* size, int* rejected,
                           raftbus_error* error);

/* ---- key versions, and writes to existing keys; these block */

/* All fields are 0 for an absent key. */
typedef struct raftbus_key_version {
    uint64_t revision; /* The revision of the key's last write. */
    uint64_t created;  /* The revision at which the key was created. */
    uint64_t version;  /* The number of writes since the key was created, from 1. */
    uint64_t lease;    /* 0 if the key has no lease. */
} raftbus_key_version;

/* As raftbus_get, with the key's versions. The setting key-versions must be on. */
raftbus_code raftbus_get_versioned(raftbus_client* client, const void* key, size_t key_size,
                                   void* buffer, size_t capacity, size_t* size,
                                   raftbus_key_version* version, raftbus_error* error);
/* As raftbus_set, but an absent key fails with RAFTBUS_CONDITION_FAILED. */
raftbus_code raftbus_set_existing(raftbus_client* client, const void* key, size_t key_size,
                                  const void* value, size_t value_size, uint64_t* revision,
                                  raftbus_error* error);
/* As raftbus_set_existing, but the key keeps its value, and gets a new `ttl_ms` or `lease`. If both
 * are 0, the key becomes permanent. */
raftbus_code raftbus_set_keep_value(raftbus_client* client, const void* key, size_t key_size,
                                    uint64_t ttl_ms, uint64_t lease, uint64_t* revision,
                                    raftbus_error* error);
/* As raftbus_set and raftbus_delete. The caller frees `*result`: a map of "key", "revision" and, if
 * the key existed, "previous", which is a map of "key", "value", "revision", "created", "version"
 * and "lease". The setting key-versions must be on. */
raftbus_code raftbus_swap_versioned(raftbus_client* client, const void* key, size_t key_size,
                                    const void* value, size_t value_size, raftbus_value** result,
                                    raftbus_error* error);
raftbus_code raftbus_take_versioned(raftbus_client* client, const void* key, size_t key_size,
                                    raftbus_value** result, raftbus_error* error);

/* ---- the history and the settings; these block, and `revision` may be NULL */

/* Reads at most `limit` changes of a key up to the revision `at` (0: the newest), after skipping
 * the `offset` newest of them. The caller frees `*page`: a map of "first", "more" and "events". An
 * event is a change as in raftbus_watch, with the "prev_ttl_ms" and "prev_lease" that it ended. */
raftbus_code raftbus_history(raftbus_client* client, const void* key, size_t key_size, uint64_t at,
                             uint64_t offset, uint64_t limit, raftbus_value** page,
                             raftbus_error* error);
/* Discards the history before the revision `floor`. */
raftbus_code raftbus_compact(raftbus_client* client, uint64_t floor, uint64_t* revision,
                             raftbus_error* error);
/* Makes all later revisions greater than `above`. This needs the admin role. */
raftbus_code raftbus_skip_revisions(raftbus_client* client, uint64_t above, uint64_t* revision,
                                    raftbus_error* error);
/* Changes a setting such as "key-versions" on all nodes. `*value` is a count, bytes, milliseconds,
 * or 1 for on. If `value` is NULL, the nodes revert to their options. */
raftbus_code raftbus_configure(raftbus_client* client, const char* name, const uint64_t* value,
                               uint64_t* revision, raftbus_error* error);

/* ---- values: maps with the fields of docs/reference/protocol.md */

/* A new map, with the field "op" unless `op` is NULL. NULL: no memory. */
raftbus_value* raftbus_map(const char* op);
/* Frees a value that the caller owns. Takes NULL. */
void raftbus_free(raftbus_value* value);

/* Set a field of a map. After a failure (no memory, or a NULL argument) the map is spoilt, and a
 * call with it fails: a request is never sent without one of its conditions. */
void raftbus_put_bytes(raftbus_value* map, const char* field, const void* bytes, size_t size);
void raftbus_put_text(raftbus_value* map, const char* field, const char* text);
void raftbus_put_number(raftbus_value* map, const char* field, uint64_t number);
void raftbus_put_signed(raftbus_value* map, const char* field, int64_t number);
void raftbus_put_bool(raftbus_value* map, const char* field, int truth);
/* The same: appends `item` to the list `field`, such as "then" of a TXN, and frees `item`. */
void raftbus_append(raftbus_value* map, const char* field, raftbus_value* item);
/* The same for lists of texts, such as "write" of a CHANGE-KEY, and for lists of numbers. */
void raftbus_append_text(raftbus_value* map, const char* field, const char* text);
void raftbus_append_number(raftbus_value* map, const char* field, uint64_t number);

/* Read a value. Pointers are valid as long as it is. What is missing, NULL, or of another type
 * reads as NULL or 0. Bytes and texts have a zero after their `*size` bytes; `size` may be NULL. */
const raftbus_value* raftbus_field(const raftbus_value* map, const char* field);
const raftbus_value* raftbus_item(const raftbus_value* list, size_t index);
size_t raftbus_count(const raftbus_value* list);
const char* raftbus_bytes(const raftbus_value* value, size_t* size);
uint64_t raftbus_number(const raftbus_value* value);
int raftbus_bool(const raftbus_value* value);

/* ---- any request */

/* Sends any op but WATCH, and blocks. `at`: only the member at this endpoint; NULL: any.
 * `timeout_ms` 0: the client's. The caller frees `*reply`; `reply` may be NULL. */
raftbus_code raftbus_call(raftbus_client* client, const raftbus_value* request, const char* at,
                          uint32_t timeout_ms, raftbus_value** reply, raftbus_error* error);

/* Gets `error` if the call has failed, else `value`. Both are valid until the callback returns. */
typedef void (*raftbus_callback)(void* user, const raftbus_value* value,
                                 const raftbus_error* error);

/* As raftbus_call, but does not block. After RAFTBUS_OK the callback runs exactly once. */
raftbus_code raftbus_send(raftbus_client* client, const raftbus_value* request, const char* at,
                          uint32_t timeout_ms, raftbus_callback callback, void* user,
                          raftbus_error* error);
/* A file descriptor that is readable while callbacks wait. Poll it; do not read or close it. */
int raftbus_fd(const raftbus_client* client);
/* Runs the waiting callbacks on this thread, and returns their number. It does not block.
 * Callbacks run only here and in raftbus_close, and may use the blocking functions. It also runs
 * up to 1,024 callbacks that become due meanwhile; the descriptor stays readable if more wait.
 * Elements that a stream has already received go first, but one reply follows each 256 of them. */
size_t raftbus_dispatch(raftbus_client* client);

/* ---- scans and watches */

/* The keys with a prefix, in order and of one revision: maps of "key", "value" and "revision". */
raftbus_code raftbus_scan(raftbus_client* client, const void* prefix, size_t prefix_size,
                          raftbus_stream** stream, raftbus_error* error);

enum {
    RAFTBUS_REVERSE = 1,     /* from the last key to the first */
    RAFTBUS_ANY_REVISION = 2 /* each page is of its own moment, and the reader may be slow */
};

/* The same as one page or more: maps of "items" (a list of those maps), "more", and "at", the
 * revision at which they were read. `at` 0: the newest. RAFTBUS_COMPACTED: that revision is gone.
 */
raftbus_code raftbus_pages(raftbus_client* client, const void* prefix, size_t prefix_size,
                           unsigned flags, uint64_t at, raftbus_stream** stream,
                           raftbus_error* error);

enum {
    RAFTBUS_PREFIX = 1,      /* watch all keys that begin with `key` */
    RAFTBUS_PREVIOUS = 2,    /* a change has "previous", as an item of a scan, if the key existed */
    RAFTBUS_ONLY_SETS = 4,   /* at most one of these two */
    RAFTBUS_ONLY_DELETES = 8 /* keys that expire, too */
};
#define RAFTBUS_FROM_NOW UINT64_MAX

/* Every change after the revision `after`, once and in order, whichever node dies: maps of "event",
 * "key", "value", "revision", "part" and "more". Blocks until a node has begun the watch. */
raftbus_code raftbus_watch(raftbus_client* client, const void* key, size_t key_size, unsigned flags,
                           uint64_t after, raftbus_stream** stream, raftbus_error* error);
/* As raftbus_watch, for the keys from `start` to before `end`. */
raftbus_code raftbus_watch_range(raftbus_client* client, const void* start, size_t start_size,
                                 const void* end, size_t end_size, unsigned flags, uint64_t after,
                                 raftbus_stream** stream, raftbus_error* error);

/* Blocks until the next element, which the caller frees. `*element` is NULL at the stream's end. */
raftbus_code raftbus_next(raftbus_stream* stream, raftbus_value** element, raftbus_error* error);
/* The same with a callback, whose `value` and `error` are both NULL at the stream's end. Ask
 * for one element at a time, or they may come in another order. */
raftbus_code raftbus_next_later(raftbus_stream* stream, raftbus_callback callback, void* user,
                                raftbus_error* error);
/* Ends the stream, and with it a raftbus_next of another thread. */
void raftbus_cancel(raftbus_stream* stream);
/* Ends the stream, and frees it. A callback that waits for it still runs. Takes NULL. */
void raftbus_stream_free(raftbus_stream* stream);

/* ---- ranges and comparisons */

typedef enum raftbus_range_kind {
    RAFTBUS_RANGE_KEY = 1, /* A zeroed range is invalid. */
    RAFTBUS_RANGE_PREFIX,
    RAFTBUS_RANGE_BETWEEN,
    RAFTBUS_RANGE_FROM
} raftbus_range_kind;

/* Selects consecutive keys. A range points to its bounds; the functions that take it copy them. */
typedef struct raftbus_range {
    raftbus_range_kind kind;
    const void* start;
    size_t start_size;
    const void* end;
    size_t end_size;
} raftbus_range;

/* These select one key, the keys with a prefix, the keys from `start` to before `end`, and the keys
 * from `start` to the last key. */
raftbus_range raftbus_range_key(const void* key, size_t key_size);
raftbus_range raftbus_range_prefix(const void* prefix, size_t prefix_size);
raftbus_range raftbus_range_between(const void* start, size_t start_size, const void* end,
                                    size_t end_size);
raftbus_range raftbus_range_from(const void* start, size_t start_size);

/* With this flag, keys and the changes that set them also have "created", "version" and "lease".
 * The setting key-versions must be on. raftbus_scan_keys, raftbus_pages_keys, raftbus_sorted_keys
 * and raftbus_watch_keys accept the flag. */
enum { RAFTBUS_WITH_VERSION = 256 };

/* As raftbus_scan and raftbus_pages, for any range. Both take the flags of raftbus_pages. */
raftbus_code raftbus_scan_keys(raftbus_client* client, raftbus_range keys, unsigned flags,
                               uint64_t at, raftbus_stream** stream, raftbus_error* error);
raftbus_code raftbus_pages_keys(raftbus_client* client, raftbus_range keys, unsigned flags,
                                uint64_t at, raftbus_stream** stream, raftbus_error* error);
/* As raftbus_scan_keys without RAFTBUS_WITH_VERSION, but the stream ends after `limit` keys. */
raftbus_code raftbus_scan_first(raftbus_client* client, raftbus_range keys, uint64_t limit,
                                unsigned flags, uint64_t at, raftbus_stream** stream,
                                raftbus_error* error);
/* As raftbus_watch, for any range. The flag RAFTBUS_PREFIX is not allowed. */
raftbus_code raftbus_watch_keys(raftbus_client* client, raftbus_range keys, unsigned flags,
                                uint64_t after, raftbus_stream** stream, raftbus_error* error);
/* Counts the keys as of the revision `at` (0: the newest), and blocks. */
raftbus_code raftbus_count_keys(raftbus_client* client, raftbus_range keys, uint64_t at,
                                uint64_t* count, raftbus_error* error);
/* Deletes the keys at one revision, and blocks. `count` and `revision` may be NULL. An empty prefix
 * is refused, also in a TXN: raftbus_range_from with an empty start deletes every key. */
raftbus_code raftbus_delete_keys(raftbus_client* client, raftbus_range keys, uint64_t* count,
                                 uint64_t* revision, raftbus_error* error);

/* RAFTBUS_CREATED and RAFTBUS_KEY_VERSION need the setting key-versions. */
typedef enum raftbus_property {
    RAFTBUS_REVISION,
    RAFTBUS_CREATED,
    RAFTBUS_KEY_VERSION,
    RAFTBUS_LEASE
} raftbus_property;

typedef enum raftbus_relation {
    RAFTBUS_EQUAL,
    RAFTBUS_NOT_EQUAL,
    RAFTBUS_LESS,
    RAFTBUS_GREATER
} raftbus_relation;

/* Reads the first `limit` keys (at most 1,000) in the order of a property other than RAFTBUS_LEASE,
 * and blocks. The flags are RAFTBUS_REVERSE and RAFTBUS_WITH_VERSION. The caller frees `*page`,
 * which is as in raftbus_pages, but has empty values and no next page. */
raftbus_code raftbus_sorted_keys(raftbus_client* client, raftbus_range keys, raftbus_property by,
                                 unsigned flags, uint64_t limit, uint64_t at, raftbus_value** page,
                                 raftbus_error* error);

/* These return a new condition for "if" of a TXN: the property or the value of every key in the
 * range has the relation to the operand. If the range has no key, its numbers are 0 and a
 * comparison of the value is false. NULL: no memory, or an invalid argument. */
raftbus_value* raftbus_when_number(raftbus_range keys, raftbus_property property,
                                   raftbus_relation relation, uint64_t operand);
raftbus_value* raftbus_when_value(raftbus_range keys, raftbus_relation relation, const void* value,
                                  size_t value_size);
/* As raftbus_map, with the fields that select a range: for a SCAN, COUNT or DELETE in a TXN. */
raftbus_value* raftbus_range_map(const char* op, raftbus_range keys);

/* ---- leases */

/* Blocks until a new lease is granted, which is renewed in the background, and outlasts a dead
 * program by `ttl_ms`. */
raftbus_code raftbus_lease_keep(raftbus_client* client, uint32_t ttl_ms, raftbus_lease** lease,
                                raftbus_error* error);
/* For the field "lease" of a SET, or of a condition. */
uint64_t raftbus_lease_id(const raftbus_lease* lease);
/* Whether the last renewal still lasts. */
int raftbus_lease_alive(const raftbus_lease* lease);
/* Ends the lease and its keys, and frees it in any case. RAFTBUS_LEASE_EXPIRED: it was lost. */
raftbus_code raftbus_lease_revoke(raftbus_lease* lease, raftbus_error* error);

/* The following functions block, and manage leases that the library does not renew. */

/* Grants a lease with the id `chosen`, or with any id if that is 0. RAFTBUS_CONDITION_FAILED: the
 * id is in use. `id` may be NULL. */
raftbus_code raftbus_grant_lease(raftbus_client* client, uint64_t chosen, uint64_t ttl_ms,
                                 uint64_t* id, raftbus_error* error);
/* Gives a lease its whole time again. RAFTBUS_LEASE_EXPIRED: the lease has ended. */
raftbus_code raftbus_renew_lease(raftbus_client* client, uint64_t id, raftbus_error* error);
/* Ends a lease and deletes its keys. `deleted` receives their number, and may be NULL. */
raftbus_code raftbus_revoke_lease(raftbus_client* client, uint64_t id, uint64_t* deleted,
                                  raftbus_error* error);
/* Recreates a lease that expires in `left_ms`. `owner` is the user's position in the "names" of
 * KEYS, from 1, or 0 for none. This needs the admin role. */
raftbus_code raftbus_restore_lease(raftbus_client* client, uint64_t id, uint64_t ttl_ms,
                                   uint64_t left_ms, uint64_t owner, raftbus_error* error);
/* Lists the leases whose ids are above `after`. The caller frees `*page`: a map of "more" and
 * "leases", a list of maps of "lease", "ttl_ms", "left_ms" and the number of "keys". */
raftbus_code raftbus_list_leases(raftbus_client* client, uint64_t after, raftbus_value** page,
                                 raftbus_error* error);
/* Lists the keys of a lease within a range, in byte order. The caller frees `*list`. */
raftbus_code raftbus_lease_keys(raftbus_client* client, uint64_t id, raftbus_range keys,
                                raftbus_value** list, raftbus_error* error);

/* ---- locks (docs/clients/coordination.md) */

/* Takes a lock, which is renewed in the background and outlasts a dead holder by `ttl_ms`; 0: 10 s,
 * or more for a slow failover. Blocks for `wait_ms` at most while another holder has it; negative:
 * without a limit. */
raftbus_code raftbus_lock_take(raftbus_client* client, const char* name, uint32_t ttl_ms,
                               int64_t wait_ms, raftbus_lock** lock, raftbus_error* error);
/* The fencing token: a later holder has a greater one. */
uint64_t raftbus_lock_token(const raftbus_lock* lock);
/* Whether the last renewal still lasts. */
int raftbus_lock_held(const raftbus_lock* lock);
/* A new condition for "if" of a TXN, that the lock is still held. NULL: no memory. */
raftbus_value* raftbus_lock_guard(const raftbus_lock* lock);
/* Gives the lock back, and frees it in any case. RAFTBUS_LOCK_LOST: it was lost before. */
raftbus_code raftbus_lock_release(raftbus_lock* lock, raftbus_error* error);

/* NOLINTEND(modernize-use-using) */
#pragma GCC visibility pop
#ifdef __cplusplus
}
#endif
#endif
