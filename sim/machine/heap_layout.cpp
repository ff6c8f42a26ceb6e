// SPDX-License-Identifier: MPL-2.0
#include "sim/machine/heap_layout.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <functional>
#include <span>
#include <utility>

namespace raftbus::sim {
namespace {

// These are the size classes of glibc, which adds a header to each block.
constexpr std::size_t kSmallestBlockBytes = 24, kBlockStepBytes = 16, kBlockHeaderBytes = 8;

// The compiler must not remove the allocation, although nothing reads the block.
void* filled_block(std::size_t bytes, unsigned char fill) {
    void* volatile block = ::operator new(bytes);
    return std::memset(block, fill, bytes);
}

// Sets `places` to those of `count` of the sorted blocks, of which no two are neighbours. It
// prefers blocks that touch both neighbours, because no allocator can merge those with other free
// memory.
void choose_blocks(std::span<void*> blocks, std::size_t bytes, std::size_t count,
                   std::vector<std::size_t>& places) {
    const auto touches_next = [&](std::size_t i) {
        return static_cast<char*>(blocks[i]) + bytes + kBlockHeaderBytes == blocks[i + 1];
    };
    for (const bool enclosed_only : {true, false}) {
        places.clear();
        for (std::size_t i = 1; i + 1 < blocks.size() && places.size() < count; i += 2)
            if (!enclosed_only || (touches_next(i - 1) && touches_next(i))) places.push_back(i);
        if (places.size() == count) break;
    }
}

}  // namespace

HeapLayout::HeapLayout(Shape shape, std::uint64_t seed, unsigned char fill) {
    const std::size_t of_each_size = shape.allocated;
    blocks_.reserve((shape.bytes_max / kBlockStepBytes + 1) * of_each_size);
    places_.reserve(shape.blocks);
    freed_.reserve(blocks_.capacity());
    Random random(seed);
    for (std::size_t bytes = kSmallestBlockBytes; bytes <= shape.bytes_max;
         bytes += kBlockStepBytes) {
        const std::size_t first = blocks_.size();
        for (std::size_t i = 0; i < of_each_size; ++i) blocks_.push_back(filled_block(bytes, fill));
        const std::span<void*> blocks = std::span(blocks_).subspan(first);
        // NOLINTNEXTLINE(*-pointer-iteration-order): the layout is chosen by address.
        std::sort(blocks.begin(), blocks.end(), std::less<>());
        choose_blocks(blocks, bytes, shape.blocks, places_);
        for (std::size_t left = places_.size(); left > 0; --left) {
            std::swap(places_[random.below(left)], places_[left - 1]);
            freed_.push_back(first + places_[left - 1]);
        }
    }
    for (const std::size_t place : freed_)
        ::operator delete(std::exchange(blocks_[place], nullptr));
}

void HeapLayout::refill(unsigned char fill, Random* shuffle) {
    constexpr std::size_t kBytesMax = 264;
    for (std::size_t bytes = kSmallestBlockBytes; bytes <= kBytesMax; bytes += kBlockStepBytes) {
        std::array<void*, 4> blocks{};
        for (void*& block : blocks) block = filled_block(bytes, fill);
        for (std::size_t left = blocks.size(); left > 0; --left) {
            if (shuffle != nullptr) std::swap(blocks[shuffle->below(left)], blocks[left - 1]);
            ::operator delete(blocks[left - 1]);
        }
    }
}

HeapLayout::~HeapLayout() {
    for (void* const block : blocks_) ::operator delete(block);
}

}  // namespace raftbus::sim
