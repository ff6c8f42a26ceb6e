// SPDX-License-Identifier: MPL-2.0
// layers_options: the sizes and limits with which a state is opened (layers.hpp).
#pragma once

#include <cstddef>
#include <cstdint>

#include "messages/settings.hpp"
#include "storage/kv/history/segment_store.hpp"
#include "storage/kv/key_count/key_sample.hpp"
#include "storage/kv/metadata/command_limits.hpp"
#include "storage/kv/metadata/deletion_limits.hpp"
#include "storage/kv/metadata/outcome_notes.hpp"
#include "storage/kv/metadata/sessions.hpp"
#include "storage/machine/machine_type.hpp"
#include "storage/values/options.hpp"

namespace raftbus {

struct KvLayersOptions {
    // A flush is wanted as soon as one of these is reached.
    std::uint64_t flush_bytes = 48 << 20;       // of the table, and of new large values
    std::uint64_t replay_bytes = 256 << 20;     // batches that a restart would have to apply again
    std::uint64_t replay_entries = 10'000'000;  // entries in them
    OutcomeNoteLimits outcome_notes;
    SessionLimits sessions;  // the same on all nodes
    LargeValueOptions values;
    HistoryLimits history;
    CommandLimits commands;                               // the same on all nodes
    std::size_t sampled_keys_max = KeySample::kCapacity;  // The count is exact up to this number.
    // The size of a segment of the history, unless a third of `flush_bytes` is less.
    std::uint64_t segment_bytes = kHistorySegmentBytesMax;
    DeletionLimits deletions;
    // The caches of records and of large values share what the parts in memory and the base's
    // filters leave of these bytes.
    std::uint64_t record_cache_bytes = 0;
    std::uint64_t sort_bytes = 48 << 20;  // All frozen views together sort in this much memory.
    // The user's machine, which must outlive the state and its jobs; null if the program has none.
    const MachineType* machine = nullptr;
};

}  // namespace raftbus
