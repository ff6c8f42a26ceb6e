// SPDX-License-Identifier: MPL-2.0
// read_ahead: decides which part of a table file the kernel should load before a scan reads it.
//
// RocksDB keeps its own read-ahead in the iterator. A long scan opens a new iterator in every turn,
// so that read-ahead never grows, and the scan waits for the disk every few blocks.
//
// Owns: the position of one sequential reader of one file. Must not know: keys, iterators.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>

namespace raftbus {

class ReadAhead {
public:
    // The read-ahead is at most this long, and never longer than what the scan has already read.
    static constexpr std::uint64_t kBytesMax = 512 << 10;

    struct Range {
        std::uint64_t begin = 0, end = 0;
    };
    // Records a read, and returns the bytes to prefetch. Any thread may call it.
    std::optional<Range> on_read(Range read);

private:
    bool continues_run(Range read);

    // These offsets are only hints. Concurrent reads may mix them up, which costs one prefetch.
    std::atomic<std::uint64_t> run_begin_ = 0, run_end_ = 0;  // The run of sequential reads.
    std::atomic<std::uint64_t> prefetched_end_ = 0;
    std::atomic<std::uint64_t> other_end_ = 0;  // The end of the last read outside the run.
};

}  // namespace raftbus
