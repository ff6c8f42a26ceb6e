// SPDX-License-Identifier: MPL-2.0
// change_record: one change of a key together with what it replaced.
//
// Must not know: how records are encoded (history_page.hpp), and where they are kept.
#pragma once

#include "storage/commands/changes.hpp"
#include "storage/values/files.hpp"

namespace raftbus {

// A large value of the history. Its record holds only its size, and the bytes are read from a value
// file when a reader needs them.
struct HistoryValue {
    ValueRef ref;            // A size of 0 means that the value is not in a value file.
    FilePin pin = {};        // It keeps the file while no stored segment does.
    SharedBytes bytes = {};  // The value; empty while it has not been read.
    // The stored segment that refers to the value, or 0; and the size of the values that precede
    // this one in that segment.
    std::uint64_t segment = 0, earlier_bytes = 0;

    bool unread() const { return bytes.size() < ref.size; }
};

// The two values of a change, as far as they are in value files.
struct ChangePlaces {
    HistoryValue before, value;
    bool vacates_file = false;  // A long deletion removes most values of the file of `before`.
};

// The views and pointers lead into the page from which the record was read.
struct ChangeRecord {
    // The lease that a key had.
    struct Leased {
        std::uint64_t id = 0;  // 0 means no lease, or that the record is of cluster version 8.
        std::uint64_t ttl_ms = 0, owner = 0;
        bool session = false;  // The lease is also a session.
    };

    std::string_view key;
    std::uint64_t revision = 0;
    KeyEvent event = KeyEvent::set;
    WallTime clock;                 // The state's clock at the change.
    std::optional<KvFound> before;  // Nullopt means that the key was absent.
    Leased leased = {};             // The lease of `before`.
    // The new value, which is empty for a deletion. The records of cluster version 8 have neither
    // this field nor the next one, nor do records from the log whose value is no longer kept.
    std::optional<std::string_view> value = {};
    std::string_view traceparent = {};
    // The key's origin and lease after a set. They are recorded only with key versions.
    std::optional<KeyOrigin> origin = {};
    std::uint64_t lease = 0;
    // These are set if the old or the new value is large and has not been read. The view of such a
    // value is empty.
    const HistoryValue* unread_before = nullptr;
    const HistoryValue* unread_value = nullptr;
};

}  // namespace raftbus
