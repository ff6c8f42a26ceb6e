// SPDX-License-Identifier: MPL-2.0
// segment_store: what the history needs from the disk: numbered segments of numbered blocks.
//
// A segment is written once and removed as a whole. Snapshots and backups contain the segments.
// Errors: the methods throw StateDamaged or DiskFailed. Must not know: what the blocks contain.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "storage/values/value_disk.hpp"

namespace raftbus {

class SegmentSource {
public:
    virtual ~SegmentSource() = default;

    // Returns nullopt if the segment does not exist. Several threads may call it at once, beside
    // everything except the installation of a snapshot.
    virtual std::optional<std::string> read_block(std::uint64_t segment, std::uint64_t block) = 0;
    // Reads and verifies the values that one page omits, under the same conditions. The earlier
    // pages of the segment omit `earlier_bytes`. Returns false if the segment does not exist.
    virtual bool read_values(std::uint64_t /* segment */, std::uint64_t /* earlier_bytes */,
                             std::vector<ValueRead> /* reads */) {
        throw StateDamaged("the state is damaged: the large values of its history are missing");
    }
};

// Only the thread that flushes the state may call these methods.
class SegmentStore : public SegmentSource {
public:
    // Returns true if `bytes` more of history leave enough free space for the log and the state.
    // Value files of `freed_soon` bytes count as free, except for writing those `bytes`.
    virtual bool has_space_for_history(std::uint64_t bytes, std::uint64_t freed_soon) = 0;
    // Both methods are atomic and durable. False means that the disk is full and nothing changed.
    virtual bool write_segment(std::uint64_t segment, std::span<const std::string_view> blocks) = 0;
    // Removes the segments from `first` to `last`, inclusive, and frees their space at once.
    virtual bool remove_segments(std::uint64_t first, std::uint64_t last) = 0;
};

}  // namespace raftbus
