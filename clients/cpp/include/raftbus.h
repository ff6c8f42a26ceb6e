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
    RAFTBUS_UNREACHABLE, /* no connection at the deadline; the message says why for each node */
    RAFTBUS_CLOSED,      /* the client was closed */
    RAFTBUS_LOCK_HELD,   /* another holder kept the lock for the whole wait */
    RAFTBUS_LOCK_LOST,   /* the lock may be another's */
    RAFTBUS_BAD_CALL,    /* wrong settings or arguments */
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
 * ~/.config/raftbus/key if it exists. `timeout_ms` is for a call with all its attempts; 0: 10 s. */
raftbus_code raftbus_open(const char* endpoints, const char* key_file, uint32_t timeout_ms,
                          unsigned flags, raftbus_client** client, raftbus_error* error);
/* Runs all callbacks that are left, with RAFTBUS_CLOSED if they have no outcome yet, and frees the
 * client. Do not call it from a callback. Streams, leases and locks must still be freed.
 * Takes NULL. */
void raftbus_close(raftbus_client* client);

/* ---- keys; these block */

/* Writes a key. `revision` may be NULL. */
raftbus_code raftbus_set(raftbus_client* client, const void* key, size_t key_size,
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
 * Callbacks run only here and in raftbus_close, and may use the blocking functions. */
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

/* ---- locks (docs/clients/coordination.md) */

/* Takes a lock, which is renewed in the background and outlasts a dead holder by `ttl_ms`. Blocks
 * for `wait_ms` at most while another holder has it; negative: without a limit. */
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
