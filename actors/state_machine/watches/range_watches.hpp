// SPDX-License-Identifier: MPL-2.0
// range_watches: finds the watches whose ranges contain a key, however the ranges overlap.
//
// It is an interval tree: an AVL tree with one node for each distinct range, in the order of the
// starts. Each node knows the greatest end in its subtree, so a search skips the subtrees whose
// ranges all end before the key.
//
// Invariants: each node has a watch, and the heights of its subtrees differ by at most one. Must
// not know: what watches are told.
#pragma once

#include <absl/functional/function_ref.h>

#include <memory>
#include <string_view>

#include "base/types.hpp"
#include "storage/kv/key_interval.hpp"

namespace raftbus {

class RangeWatches {
public:
    RangeWatches();
    RangeWatches(RangeWatches&&) noexcept;
    RangeWatches& operator=(RangeWatches&&) noexcept;
    ~RangeWatches();

    // CHECKs that the watch is not on this range yet.
    void add(const KeyInterval& range, WatchNumber watch);
    // Does nothing if the watch is not on this range.
    void remove(const KeyInterval& range, WatchNumber watch);
    bool empty() const { return !root_; }

    // Calls `use` for each watch whose range contains the key. Returns the number of ranges that it
    // has examined: at most the height of the tree, and as many again for each range that it finds.
    std::size_t each(std::string_view key, absl::FunctionRef<void(WatchNumber)> use) const;

private:
    struct Node;
    std::unique_ptr<Node> root_;
};

}  // namespace raftbus
