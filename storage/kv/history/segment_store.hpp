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

#include "storage/kv/history/change_record.hpp"

namespace raftbus {

inline constexpr std::uint64_t kHistorySegmentBytesMax = 16 << 20;

// Thrown if a segment was removed while a reader still needed it.
struct SegmentMissing {
    std::uint64_t segment = 0;
};

class SegmentSource {
public:
    virtual ~SegmentSource() = default;

    // Returns nullopt if the segment does not exist. Several threads may call it at once, beside
    // everything except the installation of a snapshot.
    virtual std::optional<std::string> read_block(std::uint64_t segment, std::uint64_t block) = 0;
    // Reads and verifies those of the values that are unread, under the same conditions. Throws
    // SegmentMissing too.
    void load(std::vector<HistoryValue*> values) {
        std::erase_if(values, [](const HistoryValue* value) { return !value->unread(); });
        if (values.empty()) return;
        std::vector<ValueRead> reads;
        std::vector<SharedBytes> memory;
        for (const HistoryValue* value : values) {
            const auto bytes = std::make_shared_for_overwrite<char[]>(value->ref.size);
            reads.push_back({value->ref, bytes.get()});
            memory.emplace_back(bytes, std::string_view(bytes.get(), value->ref.size));
        }
        read_values(values, std::move(reads));
        for (std::size_t i = 0; i < values.size(); ++i) values[i]->bytes = std::move(memory[i]);
    }

private:
    // Performs the reads, of which there is one for each value.
    virtual void read_values(std::span<HistoryValue* const> /* values */,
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
