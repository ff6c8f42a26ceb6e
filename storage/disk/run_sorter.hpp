// SPDX-License-Identifier: MPL-2.0
// run_sorter: sorts entries that do not fit into memory, and keeps one value of each key.
//
// Each entry is written to a temporary file at most once, as part of a sorted run, and a cursor
// merges all runs. Owns: that file, which has no name. All methods throw DiskFailed.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/os/posix_calls.hpp"
#include "storage/disk/sort_space.hpp"

namespace raftbus {

class RunSorter {
    class RunReader;

public:
    // Which of the values that were added for one key is kept.
    enum class Keep : std::uint8_t { first, last };

    // Visits the kept entries in the order of their keys. The views last until the cursor moves.
    class Cursor {
    public:
        // Nothing may be added to the sorter while the cursor lives.
        explicit Cursor(RunSorter& sorter);
        Cursor(Cursor&&) = delete;
        ~Cursor();

        bool valid() const { return entry_ != nullptr; }
        std::string_view key() const;
        std::string_view value() const;
        void next();
        // Returns the bytes of the runs that are behind the cursor.
        std::uint64_t bytes_passed() const { return bytes_passed_; }

    private:
        bool comes_later(const RunReader* left, const RunReader* right) const;
        void find_entry();

        const RunSorter& sorter_;
        std::size_t position_ = 0;  // The place in slots_, if no run was written.
        std::vector<std::unique_ptr<RunReader>> runs_;
        std::vector<RunReader*> heap_;  // The runs that have not ended. The first has `entry_`.
        std::string passed_;            // The key that next() is leaving.
        std::uint64_t bytes_passed_ = 0;
        const char* entry_ = nullptr;
    };

    // The sorter holds about `memory_bytes`, and a cursor also one entry of each run.
    RunSorter(std::string directory, std::size_t memory_bytes, Keep keep = Keep::last)
        : RunSorter(SortSpace{std::move(directory), [](std::uint64_t) { return true; }},
                    memory_bytes, keep) {}
    RunSorter(SortSpace space, std::size_t memory_bytes, Keep keep = Keep::last)
        : space_(std::move(space)), memory_bytes_(memory_bytes), keep_(keep) {}

    void add(std::string_view key, std::string_view value);
    // Returns the bytes of all runs.
    std::uint64_t bytes() const { return run_ends_.empty() ? 0 : run_ends_.back(); }
    // Returns the memory that the sorter and one cursor take, once nothing more is added.
    std::size_t memory_bytes() const;

private:
    // An entry in memory. Most comparisons need only its head, and so miss no cache.
    struct Slot {
        std::uint64_t head = 0;  // The first bytes of the key, big-endian and padded with zeros.
        std::size_t offset = 0;  // The start of the entry.
    };

    void sort_entries();
    void write_run();
    void write(std::string_view bytes, std::uint64_t offset);

    const SortSpace space_;
    const std::size_t memory_bytes_;
    const Keep keep_;
    std::string entries_;      // The entries of the next run, in the order of add().
    std::vector<Slot> slots_;  // Each of those entries has one.
    posix::Fd file_;           // It is opened for the first run.
    std::vector<std::uint64_t> run_ends_;
};

}  // namespace raftbus
