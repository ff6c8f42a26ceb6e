// SPDX-License-Identifier: MPL-2.0
// change_record: one change of a key together with what it replaced, and its encoding.
//
// Owns: the format, which docs/reference/formats.md describes. Must not know: where records are.
#pragma once

#include <string>

#include "storage/kv/commands/changes.hpp"
#include "storage/kv/numbers.hpp"

namespace raftbus {

// The views point into the bytes from which the record was read.
struct ChangeRecord {
    // The lease that a key had.
    struct Leased {
        std::uint64_t id = 0;  // 0 means no lease, or that the record is older than kKnowsBounds.
        std::uint64_t ttl_ms = 0, owner = 0;
        bool session = false;  // The lease is also a session.
    };

    std::string_view key;
    std::uint64_t revision = 0;
    KeyEvent event = KeyEvent::set;
    WallTime clock;                 // The state's clock at the change.
    std::optional<KvFound> before;  // Nullopt means that the key was absent.
    Leased leased = {};             // The lease of `before`.
    // The new value, which is empty for a deletion. The records of pins and those of cluster
    // version 8 have neither this field nor the next one.
    std::optional<std::string_view> value = {};
    std::string_view traceparent = {};
    // The key's origin and lease after a set. They are recorded only with key versions.
    std::optional<KeyOrigin> origin = {};
    std::uint64_t lease = 0;
};

void append_change(std::string& out, const ChangeRecord& record);
// The caller checks `in.ok()` unless the bytes have never left the process.
ChangeRecord read_change(VarintReader& in);

inline ChangeRecord change_in(std::string_view bytes) {
    VarintReader in(bytes);
    return read_change(in);
}

}  // namespace raftbus
