// SPDX-License-Identifier: MPL-2.0
// hidden_count: how many entries one step of a RocksDB iterator skipped: deletions, and entries
// that newer ones hide.
#pragma once

#include <rocksdb/perf_context.h>
#include <rocksdb/perf_level.h>

#include <cstdint>

namespace raftbus {

// RocksDB counts per thread, and only while the level says so. The object therefore sets the level
// for its lifetime, and must stay on the thread that created it.
class HiddenCount {
public:
    HiddenCount() { rocksdb::SetPerfLevel(rocksdb::PerfLevel::kEnableCount); }
    ~HiddenCount() { rocksdb::SetPerfLevel(level_); }
    HiddenCount(const HiddenCount&) = delete;
    HiddenCount& operator=(const HiddenCount&) = delete;

    // Runs `step`, and returns the number of entries that it skipped.
    template <class Step>
    std::uint64_t during(const Step& step) const {
        const std::uint64_t before = counted();
        step();
        return counted() - before;
    }

private:
    std::uint64_t counted() const {
        return context_.internal_delete_skipped_count + context_.internal_key_skipped_count;
    }

    const rocksdb::PerfContext& context_ = *rocksdb::get_perf_context();
    const rocksdb::PerfLevel level_ = rocksdb::GetPerfLevel();
};

}  // namespace raftbus
