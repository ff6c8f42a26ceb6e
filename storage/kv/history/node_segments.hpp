// SPDX-License-Identifier: MPL-2.0
// node_segments: the segments of a running node, whose pages may refer to its value files.
#pragma once

#include <memory>

#include "storage/kv/history/segment_store.hpp"
#include "storage/kv/history/value_references.hpp"

namespace raftbus {

class NodeSegments final : public SegmentStore {
public:
    NodeSegments(std::shared_ptr<SegmentStore> stored, std::shared_ptr<ValueFiles> files)
        : stored_(std::move(stored)), files_(std::move(files)) {}

    std::optional<std::string> read_block(std::uint64_t segment, std::uint64_t block) override {
        return stored_->read_block(segment, block);
    }
    // A file is removed only after the segments that refer to it.
    bool read_values(std::uint64_t segment, std::uint64_t, std::vector<ValueRead> reads) override {
        if (!files_) return SegmentSource::read_values(segment, 0, {});
        FilePins pins;
        for (const ValueRead& read : reads) {
            const FileNumber file = read.ref.place.file;
            if (pins.contains(file) || (pins[file] = files_->pin(file))) continue;
            if (!stored_->read_block(segment, 0)) return false;
            pins[file] = pin_for_history(*files_, file);
        }
        files_->read(std::move(reads));
        return true;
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
    const std::shared_ptr<SegmentStore> stored_;
    const std::shared_ptr<ValueFiles> files_;
};

}  // namespace raftbus
