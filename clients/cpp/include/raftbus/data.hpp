// SPDX-License-Identifier: MPL-2.0
// data: what the store gives back. Keys and values are any bytes.
//
// Owns: these plain structs. Must not know: how a reply arrives.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace raftbus {
inline namespace v1 {

// A write's place in the log. Revisions only grow, across the whole store.
using Revision = std::uint64_t;
using LeaseId = std::uint64_t;  // 0: none
using Milliseconds = std::chrono::milliseconds;

struct KeyValue {
    std::string key;
    std::string value;
    Revision revision = 0;  // of the key's last write
    bool operator==(const KeyValue&) const = default;
};

struct VersionedKey {
    KeyValue item;
    Revision created = 0;
    std::uint64_t version = 0;  // The number of writes since the key was created, from 1.
    LeaseId lease = 0;
    bool operator==(const VersionedKey&) const = default;
};

// How long a key still lives.
struct Lifetime {
    std::optional<Milliseconds> ttl = {};  // until the key or its lease expires; nullopt: never
    LeaseId lease = 0;
    bool operator==(const Lifetime&) const = default;
};

struct Deleted {
    Revision revision = 0;  // of the delete
    bool found = false;     // the key existed
    bool operator==(const Deleted&) const = default;
};

// Of a range that was deleted, or a lease that was revoked.
struct DeletedKeys {
    Revision revision = 0;
    std::uint64_t count = 0;
    bool operator==(const DeletedKeys&) const = default;
};

struct Written {
    std::string key;  // that was set or deleted
    Revision revision = 0;
    std::optional<KeyValue> previous = {};  // what the key held before
    bool operator==(const Written&) const = default;
};

struct Incremented {
    Revision revision = 0;
    std::int64_t value = 0;  // afterwards
    bool operator==(const Incremented&) const = default;
};

struct Appended {
    Revision revision = 0;
    std::uint64_t size = 0;  // of the value afterwards, in bytes
    bool operator==(const Appended&) const = default;
};

// The reply of a user's state machine. A rejection is an ordinary reply.
struct MachineResult {
    std::string value;
    bool rejected = false;
    Revision revision = 0;  // The index of the command, or the last one that the query has seen.
    bool operator==(const MachineResult&) const = default;
};

// Items of one moment, in the order of the scan.
struct Page {
    std::vector<KeyValue> items;
    bool more = false;  // the range has further keys
    Revision at = 0;    // at which they were read; 0 in a transaction
    bool operator==(const Page&) const = default;
};

struct Counted {
    std::uint64_t count = 0;
    Revision at = 0;  // as in Page
    bool operator==(const Counted&) const = default;
};

struct LeaseInfo {
    LeaseId lease = 0;
    Milliseconds ttl{};   // its whole time
    Milliseconds left{};  // until it expires
    std::uint64_t keys = 0;
    bool operator==(const LeaseInfo&) const = default;
};

// Leases in the order of their ids.
struct LeaseList {
    std::vector<LeaseInfo> leases;
    bool more = false;  // there are further ones after these
};

// What a watch reports.
struct Change {
    enum class Event { set, erase, expire };

    Event event = Event::set;
    std::string key;
    std::string value;  // empty except for Event::set
    Revision revision = 0;
    std::uint64_t part = 0;  // its place among the watch's changes of this revision, from 0
    bool more = false;       // another change of this revision follows
    std::optional<KeyValue> previous = {};  // what the key held, with WatchOptions::previous
    bool operator==(const Change&) const = default;
};

struct History {
    std::vector<Change> changes;  // newest first
    Revision first = 0;           // the oldest revision that the node knows of
    bool more = false;            // it knows further changes
};

// The following results extend those above. They are separate types because the layout of a
// released type is part of the library's ABI.

struct VersionedPage {
    std::vector<VersionedKey> items;
    bool more = false;  // The range has further keys.
    Revision at = 0;    // The revision that was read; 0 in a transaction.
    Revision applied =
        0;  // The newest revision of the node that answered; 0 if it is not reported.
    bool operator==(const VersionedPage&) const = default;
};

struct VersionedWritten {
    std::string key;  // The key that was set or deleted.
    Revision revision = 0;
    std::optional<VersionedKey> previous = {};  // The key before the write, if it existed.
    bool operator==(const VersionedWritten&) const = default;
};

struct VersionedChange {
    Change change;  // Its field `previous` is always empty.
    // These three describe the key after an Event::set, and are 0 for other events.
    Revision created = 0;
    std::uint64_t version = 0;
    LeaseId lease = 0;
    std::optional<VersionedKey> previous = {};  // Requires WatchOptions::previous.
    bool operator==(const VersionedChange&) const = default;
};

struct HistoryEntry {
    Change change;
    Lifetime replaced = {};  // The remaining TTL and the lease of the value that the change ended.
    bool operator==(const HistoryEntry&) const = default;
};

struct HistoryPage {
    std::vector<HistoryEntry> entries;  // The newest change comes first.
    Revision first = 0;                 // The oldest revision that the node knows.
    bool more = false;                  // The node knows older changes.
};

}  // namespace v1
}  // namespace raftbus
