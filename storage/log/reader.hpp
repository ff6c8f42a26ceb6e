// SPDX-License-Identifier: MPL-2.0
// reader: reads batches back from the segments, and checks them again.
//
// Owns: one open file, the last one that was read from. Must not know: the index, what is synced.
#pragma once

#include <cstdint>
#include <memory>

#include "messages/raft/batch.hpp"
#include "storage/disk/disk.hpp"
#include "storage/log/batch_index.hpp"
#include "storage/log/format.hpp"

namespace raftbus {

// The body of a sideloaded batch, whose file exists. The error says what is wrong with that.
Result<SharedBytes> read_sideloaded(Disk& disk, const BatchView& batch);

class LogReader {
public:
    LogReader(Disk& disk, std::uint64_t identity) : disk_(disk), identity_(identity) {}

    // Throws DiskFailed if the record is not there intact.
    Batch read(const BatchLocation& location);

private:
    Disk& disk_;
    const std::uint64_t identity_;
    std::unique_ptr<DiskFile> file_;  // of segment_; null until the first read
    std::uint64_t segment_ = 0;
};

}  // namespace raftbus
