// SPDX-License-Identifier: MPL-2.0
// heap_layout: influences the addresses and the contents of the next small allocations.
#pragma once

#include <cstdint>
#include <vector>

#include "base/random.hpp"

namespace raftbus::sim {

// The constructor allocates blocks of each small size, fills them, and frees some of them in an
// order that the seed determines. An allocator reuses freed blocks first, so equal seeds mostly
// give the following allocations the same order in memory. The other blocks stay allocated while
// the object exists, which keeps the freed ones from merging.
//
// No allocator promises any of this. A correct machine behaves alike under every layout.
class HeapLayout {
public:
    struct Shape {
        std::size_t bytes_max = 0;           // The size of the largest blocks.
        std::size_t blocks = 0;              // The number of freed blocks of each size.
        std::size_t allocated = 3 * blocks;  // A fragmented heap needs more to find neighbours.
    };
    static constexpr unsigned char kClean = 0, kDirty = 0xa5;

    HeapLayout(Shape shape, std::uint64_t seed, unsigned char fill);
    HeapLayout(HeapLayout&&) = delete;
    ~HeapLayout();

    // Fills the small blocks that the allocator will return next. They keep their order if
    // `shuffle` is null.
    static void refill(unsigned char fill, Random* shuffle);

private:
    std::vector<void*> blocks_;  // A freed block is null.
    // Only the constructor uses these places in `blocks_`, but freeing them could make the
    // allocator reorder its free blocks.
    std::vector<std::size_t> places_, freed_;
};

}  // namespace raftbus::sim
