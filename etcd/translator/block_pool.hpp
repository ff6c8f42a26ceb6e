// SPDX-License-Identifier: MPL-2.0
// block_pool: reuses the memory of long responses. The allocator would return that memory to the
// system after each response, and the next one would fault in every page again.
//
// Invariant: the idle blocks take at most `bytes_max`. Blocks in use are plain strings, which their
// holder counts against the budget and need not give back.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace raftbus::etcd {

class BlockPool {
public:
    static constexpr std::size_t kBlockBytes = 64 << 10;

    explicit BlockPool(std::uint64_t bytes_max) : blocks_max_(bytes_max / kBlockBytes) {}

    // Returns an empty string with a capacity of at least kBlockBytes.
    std::string take() {
        idle_ticks_ = 0;
        std::string block;
        if (!idle_.empty()) {
            block.swap(idle_.back());
            idle_.pop_back();
        }
        block.reserve(kBlockBytes);
        return block;
    }
    // Takes any string that is no longer needed, and keeps it if it has the capacity of a block.
    void give(std::string spent) {
        if (spent.capacity() != kBlockBytes || idle_.size() >= blocks_max_) return;
        spent.clear();
        idle_.push_back(std::move(spent));
    }

    // The owner calls tick() twice a second. The idle blocks are freed five seconds after the last
    // take().
    void tick() {
        constexpr std::uint64_t kIdleTicksMax = 10;
        if (++idle_ticks_ >= kIdleTicksMax) clear();
    }
    void clear() { idle_.clear(); }

private:
    const std::size_t blocks_max_;
    std::vector<std::string> idle_;
    std::uint64_t idle_ticks_ = 0;
};

}  // namespace raftbus::etcd
