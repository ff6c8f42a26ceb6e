// SPDX-License-Identifier: MPL-2.0
// data: what the store gives back. Keys and values are any bytes.
//
// Owns: these plain structs. Must not know: how a reply arrives.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace raftbus {
inline namespace v1 {

// A write's place in the log. Revisions only grow, across the whole store.
using Revision = std::uint64_t;
using Milliseconds = std::chrono::milliseconds;

struct KeyValue {
    std::string key;
    std::string value;
    Revision revision = 0;  // of the key's last write
    bool operator==(const KeyValue&) const = default;
};

struct Deleted {
    Revision revision = 0;  // of the delete
    bool found = false;     // the key existed
    bool operator==(const Deleted&) const = default;
};

// Items of one moment, in the order of their keys.
struct Page {
    std::vector<KeyValue> items;
    bool more = false;  // the range has further keys
    bool operator==(const Page&) const = default;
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
    bool operator==(const Change&) const = default;
};

}  // namespace v1
}  // namespace raftbus
