// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/rocksdb/read_ahead.hpp"

#include <algorithm>

namespace raftbus {
namespace {

// A read may skip this far and still continue the run, because cached blocks are not read.
constexpr std::uint64_t kRunSkipsBytesMax = 32 << 10;
// A shorter run belongs to a short scan, which would not use what is prefetched.
constexpr std::uint64_t kRunBytesMin = 32 << 10;

}  // namespace

// The read-ahead is refilled once half of it is used, so that the disk gets few large requests.
std::optional<ReadAhead::Range> ReadAhead::on_read(Range read) {
    if (!continues_run(read)) return std::nullopt;
    const std::uint64_t run = read.end - std::min(read.end, run_begin_.load());
    const std::uint64_t ahead = std::min(run, kBytesMax);
    const std::uint64_t from = std::max(read.end, prefetched_end_.load());
    if (run < kRunBytesMin || from > read.end + ahead / 2) return std::nullopt;
    prefetched_end_ = read.end + ahead;
    return Range{from, read.end + ahead};
}

// Two adjacent reads elsewhere begin a new run. A single one, such as a look-up, leaves the run as
// it is, and so do the last blocks of the run when a new iterator reads them again.
bool ReadAhead::continues_run(Range read) {
    const std::uint64_t run_end = run_end_;
    if (read.begin >= run_end && read.begin - run_end <= kRunSkipsBytesMax) {
        run_end_ = read.end;
        return true;
    }
    const bool repeats = read.end <= run_end && run_end - read.end <= kRunSkipsBytesMax;
    if (!repeats && other_end_.exchange(read.end) == read.begin) {
        run_begin_ = read.begin;
        run_end_ = prefetched_end_ = read.end;
    }
    return false;
}

}  // namespace raftbus
