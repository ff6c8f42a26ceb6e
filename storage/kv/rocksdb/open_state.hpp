// SPDX-License-Identifier: MPL-2.0
// open_state: opens the state for production, for callers that need only its interface.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/result.hpp"
#include "storage/kv/layers_options.hpp"
#include "storage/kv/rocksdb/state_memory.hpp"
#include "storage/kv/state.hpp"
#include "storage/values/cache_meter.hpp"

namespace raftbus {

class KvBase;
class ValueFiles;

struct KvRocksdbOptions {
    Versions versions = kVersions;  // A state of a newer cluster version is refused.
    KvLayersOptions layers;
    std::shared_ptr<ValueFiles> values;     // see KvLayers
    std::uint64_t memory_bytes = 32 << 20;  // see StateMemory
    int open_files_max = 256;
    // Called when the disk is full, from any thread: frees the reserve of room, for a start all of
    // it. True if there was some to free.
    std::function<bool(bool start)> make_room = [](bool) { return false; };
    // Called from any thread: takes that reserve back if it was freed. True if it is held now.
    std::function<bool()> hold_reserve = [] { return true; };
    // Called from any thread when a file of the state could not be written although the disk has
    // room; `what` is the cause and the next step. A node should end the process here. If this
    // returns, the error passes through RocksDB, whose own assertions may end the process.
    std::function<void(const std::string& what)> failed;
    // Returns the base that the layers use in place of RocksDB's; for a recording. May be empty.
    std::function<std::shared_ptr<KvBase>(std::shared_ptr<KvBase>)> wrap_base;
};

// Any thread may read these meters, which live as long as their state.
struct StateMeters {
    const StateMemory* memory = nullptr;
    const CacheMeter* record_cache = nullptr;
};

struct OpenedState {
    std::unique_ptr<KvState> state;
    StateMeters meters;
};

// KvRocksdb::open() describes the effects and the errors.
Result<OpenedState> open_rocksdb_state(const std::string& directory,
                                       const KvRocksdbOptions& options);

}  // namespace raftbus
