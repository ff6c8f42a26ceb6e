// SPDX-License-Identifier: MPL-2.0
// run_sorter: sorts entries that do not fit into memory, and keeps the last value of each key.
//
// Each entry is written to a temporary file at most once, as part of a sorted run, and one merge
// reads all runs. Owns: that file, which has no name. All methods throw DiskFailed.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/disk/posix_calls.hpp"

namespace raftbus {

class RunSorter {
public:
    // The sorter holds about `memory_bytes`, and during the merge also one entry of each run.
    RunSorter(std::string directory, std::size_t memory_bytes)
        : directory_(std::move(directory)), memory_bytes_(memory_bytes) {}

    void add(std::string_view key, std::string_view value);

    // Visits the last entry of each key, in the order of the keys. Call it once, after all add().
    using Visit = std::function<void(std::string_view key, std::string_view value)>;
    void merge(const Visit& visit);
    // Returns the bytes of all runs, and those that the merge has read.
    std::uint64_t bytes() const { return run_ends_.empty() ? 0 : run_ends_.back(); }
    std::uint64_t bytes_merged() const { return bytes_merged_; }

private:
    class RunReader;

    void sort_entries();
    void write_run();
    void write(std::string_view bytes, std::uint64_t offset);

    const std::string directory_;
    const std::size_t memory_bytes_;
    std::string entries_;               // The entries of the next run, in the order of add().
    std::vector<std::size_t> offsets_;  // The start of each of those entries.
    posix::Fd file_;                    // It is opened for the first run.
    std::vector<std::uint64_t> run_ends_;
    std::uint64_t bytes_merged_ = 0;
};

}  // namespace raftbus
