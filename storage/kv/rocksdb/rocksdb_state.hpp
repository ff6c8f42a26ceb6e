// SPDX-License-Identifier: MPL-2.0
// rocksdb_state: the state for production: tables in memory over RocksDB.
//
// Owns: a directory, which nothing else uses.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/result.hpp"
#include "storage/kv/layers.hpp"
#include "storage/kv/rocksdb/open_state.hpp"
#include "storage/kv/rocksdb/state_memory.hpp"

namespace raftbus {

class KvRocksdb final : public KvLayers {
public:
    // Opens the state in `directory` as of the last complete flush, or creates the directory with
    // its parents. Leftovers of an unfinished flush are removed. The error names the directory, the
    // cause and the next step.
    static Result<std::unique_ptr<KvRocksdb>> open(const std::string& directory,
                                                   const KvRocksdbOptions& options);

    // Any thread may read the result, which lives as long as the state.
    const StateMemory& memory() const { return *memory_; }

    // These methods change the size of the state in memory, so each also resizes the block cache.
    bool apply_some(const Batch& batch, std::vector<CommandOutcome>* outcomes, Work& work) override;
    bool end_flush() override;
    void end_install(bool installed) override;

private:
    KvRocksdb(std::shared_ptr<KvBase> base, const KvRocksdbOptions& options,
              std::unique_ptr<StateMemory> memory);
    void resize_cache();

    const std::unique_ptr<StateMemory> memory_;
};

}  // namespace raftbus
