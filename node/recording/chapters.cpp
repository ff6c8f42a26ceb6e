// SPDX-License-Identifier: MPL-2.0
#include "node/recording/chapters.hpp"

#include <algorithm>

namespace raftbus::recording {
namespace {

constexpr std::size_t kChapters = 16, kBlocks = 256, kBlockBytesMin = 1 << 10;

}  // namespace

Chapters::Chapters(std::size_t bytes_max)
    : block_bytes_(std::max(bytes_max / kBlocks, kBlockBytesMin)),
      blocks_max_(bytes_max / block_bytes_),
      chapters_(1) {
    add_block();
}

// A picture takes at most a third of its chapter, and so a small part of the node's time.
void Chapters::add_picture(std::string_view step) {
    if (std::exchange(open_bytes_, 0) > 0) {
        chapters_.push_back(0);
        add_block();
    }
    open_bytes_max_ = std::max(blocks_max_ * block_bytes_ / kChapters, 3 * step.size());
    add(step);
}

void Chapters::add(std::string_view steps) {
    open_bytes_ += steps.size();
    for (;; add_block()) {
        Block& block = blocks_.back();
        const std::size_t fits =
            steps.copy(block.bytes.get() + block.used, block_bytes_ - block.used);
        block.used += fits;
        steps.remove_prefix(fits);
        if (steps.empty()) return;
    }
}

void Chapters::add_block() {
    while (chapters_.size() > 2 && blocks_.size() >= blocks_max_) drop_oldest();
    if (spare_.empty()) spare_.push_back(std::make_shared_for_overwrite<char[]>(block_bytes_));
    blocks_.push_back({std::move(spare_.back())});
    spare_.pop_back();
    ++chapters_.back();
}

void Chapters::drop_oldest() {
    for (; chapters_.front() > 0; --chapters_.front()) {
        Block block = std::move(blocks_.front());
        blocks_.pop_front();
        if (!block.lent && blocks_.size() + spare_.size() < blocks_max_)
            spare_.push_back(std::move(block.bytes));
    }
    chapters_.pop_front();
}

std::vector<SharedBytes> Chapters::all() {
    std::vector<SharedBytes> all;
    for (Block& block : blocks_) {
        const std::string_view steps(block.bytes.get(), block.used);
        block.lent = &block != &blocks_.back();
        all.push_back(block.lent ? SharedBytes(block.bytes, steps) : SharedBytes::copy(steps));
    }
    return all;
}

}  // namespace raftbus::recording
