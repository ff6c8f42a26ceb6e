// SPDX-License-Identifier: MPL-2.0
// recovery: reads the log's segments when a node starts.
//
// Owns: the replay of all records, and the distinction between an unfinished write, which is cut
// off, and damage, which is refused (storage/log/format.md gives the reasoning). Creates the
// first segment of a new log. Must not know: how records are written.
#pragma once

#include "base/result.hpp"
#include "storage/disk/disk.hpp"
#include "storage/log/batch_index.hpp"
#include "storage/log/log.hpp"
#include "storage/log/writer.hpp"

namespace raftbus {

struct Recovery {
    BatchIndex index;
    HardState hard_state;          // as saved; its term may be older than the last entry's
    WallTime newest_time;          // of the batches that are left in the log; 0 if it is empty
    std::uint64_t torn_bytes = 0;  // of an unfinished write, cut off
    std::vector<StoredConfiguration> configurations;  // ascending
    LogEnd end;
};

// Everything that it reports is durable when it returns. An error leaves the files unchanged.
Result<Recovery> recover_log(Disk& disk, const LogOptions& options);

// Reaches the same verdict, but never changes a file. `end` holds the segments and the offset, but
// no file to write to.
Result<Recovery> judge_log(Disk& disk, const LogOptions& options);

}  // namespace raftbus
