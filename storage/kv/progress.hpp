// SPDX-License-Identifier: MPL-2.0
// progress: what a durable state stores besides its keys: its progress, and named notes.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "messages/raft/membership.hpp"

namespace raftbus {

// How far a state has come. Every flush includes it.
struct KvProgress {
    EntryId applied;
    // Of everything applied, in order. Each command makes it
    //   mix(mix(mix(digest, index), kind | failed << 8 | found << 9 | revision << 10), contents)
    // where mix(d, w) is splitmix64's finaliser of (d ^ w) plus 0x9e3779b97f4a7c15; found and
    // revision are the outcome's; contents is CRC32C(key) << 32 | CRC32C(value), with the value
    // only of a set that was carried out. An entry without commands counts as a no-op command.
    // What only some commands have is mixed in after that (see execute.cpp); keys and sessions that
    // expire are mixed in before the batch that brings the time.
    std::uint64_t digest = 0;
    // The latest time that a batch carried. Nothing else tells the state what time it is.
    WallTime clock;
    StoredConfiguration configuration;  // the last one that was applied
    bool references = false;            // of a flush: it refers to large values (storage/values/)
    bool operator==(const KvProgress&) const = default;
};

// Receives one note. The views are valid until the function returns.
using UseStoredNote = std::function<void(std::string_view name, std::string_view content)>;

}  // namespace raftbus
