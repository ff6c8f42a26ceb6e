// SPDX-License-Identifier: MPL-2.0
// node_segments: the segments of a running node, whose pages may refer to its value files.
//
// Reads report damage as HistoryDamaged.
#pragma once

#include <memory>

#include "storage/kv/history/history_damage.hpp"
#include "storage/kv/history/referenced_files.hpp"
#include "storage/kv/history/segment_store.hpp"

namespace raftbus {

class NodeSegments final : public SegmentStore {
public:
    NodeSegments(std::shared_ptr<SegmentStore> stored, std::shared_ptr<ValueFiles> files)
        : stored_(std::move(stored)), files_(std::move(files)) {}

    std::optional<std::string> read_block(std::uint64_t segment, std::uint64_t block) override {
        return within_segment(segment, [&] { return stored_->read_block(segment, block); });
    }

    bool has_space_for_history(std::uint64_t bytes, std::uint64_t freed_soon) override {
        return stored_->has_space_for_history(bytes, freed_soon);
    }
    bool write_segment(std::uint64_t segment, std::span<const std::string_view> blocks) override {
        return stored_->write_segment(segment, blocks);
    }
    bool remove_segments(std::uint64_t first, std::uint64_t last) override {
        return stored_->remove_segments(first, last);
    }

private:
    // A file is removed only after the segments that refer to it.
    void read_values(std::span<HistoryValue* const> values, std::vector<ValueRead> reads) override {
        require_intact_history(files_ != nullptr);
        FilePins pins;
        for (const HistoryValue* value : values) {
            const FileNumber file = value->ref.place.file;
            if (value->pin || pins.contains(file)) continue;
            pins[file] = files_->pin(file);
            if (pins[file]) continue;
            if (!read_block(value->segment, 0)) throw SegmentMissing{value->segment};
            pins[file] =
                within_segment(value->segment, [&] { return pin_for_history(*files_, file); });
        }
        read_values_of_users(*files_, reads, [&](std::size_t i) {
            return values[i]->segment ? values[i]->segment : HistoryDamaged::kUnwritten;
        });
    }

    const std::shared_ptr<SegmentStore> stored_;
    const std::shared_ptr<ValueFiles> files_;
};

}  // namespace raftbus
