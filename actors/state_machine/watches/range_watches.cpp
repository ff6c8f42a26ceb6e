// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/watches/range_watches.hpp"

#include <absl/container/btree_set.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <tuple>
#include <utility>

#include "base/check.hpp"

namespace raftbus {

// Each static function takes a subtree, which may be null unless its comment says otherwise.
struct RangeWatches::Node {
    using Tree = std::unique_ptr<Node>;
    static constexpr std::size_t kLeft = 0, kRight = 1;

    const KeyInterval range;
    absl::btree_set<WatchNumber> watches = {};
    std::array<Tree, 2> children = {};
    int height = 1;
    // The greatest end of a range in this subtree. It points into a node, which never moves.
    const std::optional<std::string>* last_end = &range.end;

    bool has_range(const KeyInterval& other) const {
        return other.start == range.start && other.end == range.end;
    }
    Tree& child_for(const KeyInterval& other) {
        const bool before = std::tie(other.start, other.end) < std::tie(range.start, range.end);
        return children[before ? kLeft : kRight];
    }
    int height_of(std::size_t side) const { return children[side] ? children[side]->height : 0; }

    // Computes `height` and `last_end` from those of the children.
    void summarize() {
        height = 1 + std::max(height_of(kLeft), height_of(kRight));
        last_end = &range.end;
        for (const Tree& child : children)
            if (child && *last_end && (!*child->last_end || **child->last_end > **last_end))
                last_end = child->last_end;
    }

    // The root's child on that side, which must exist, becomes the root.
    static void rotate(Tree& tree, std::size_t side) {
        Tree child = std::move(tree->children[side]);
        tree->children[side] = std::move(child->children[1 - side]);
        tree->summarize();
        child->children[1 - side] = std::move(tree);
        child->summarize();
        tree = std::move(child);
    }

    // Restores the invariants of the root after one of its subtrees has gained or lost a node.
    static void rebalance(Tree& tree) {
        if (!tree) return;
        tree->summarize();
        const std::size_t high = tree->height_of(kLeft) > tree->height_of(kRight) ? kLeft : kRight;
        const std::size_t low = 1 - high;
        if (tree->height_of(high) <= tree->height_of(low) + 1) return;
        Tree& child = tree->children[high];
        if (child->height_of(low) > child->height_of(high)) rotate(child, low);
        rotate(tree, high);
        CHECK(std::abs(tree->height_of(kLeft) - tree->height_of(kRight)) <= 1,
              "the tree is balanced");
    }

    static void add(Tree& tree, const KeyInterval& range, WatchNumber watch) {
        if (!tree) tree = std::make_unique<Node>(range);
        if (tree->has_range(range)) {
            const bool added = tree->watches.insert(watch).second;
            CHECK(added, "a watch is told of a change once");
            return;
        }
        add(tree->child_for(range), range, watch);
        rebalance(tree);
    }

    static void remove(Tree& tree, const KeyInterval& range, WatchNumber watch) {
        if (!tree) return;
        if (tree->has_range(range)) {
            CHECK(!tree->watches.empty(), "a range without watches is not kept");
            tree->watches.erase(watch);
            if (tree->watches.empty()) remove_root(tree);
        } else {
            remove(tree->child_for(range), range, watch);
        }
        rebalance(tree);
    }

    // The tree must not be null. The caller rebalances the new root.
    static void remove_root(Tree& tree) {
        std::array<Tree, 2> children = std::move(tree->children);
        if (children[kRight]) {
            tree = take_first(children[kRight]);
            tree->children = std::move(children);
        } else {
            tree = std::move(children[kLeft]);
        }
    }

    // Unlinks the first node of a tree that is not null.
    static Tree take_first(Tree& tree) {
        if (!tree->children[kLeft]) return std::exchange(tree, std::move(tree->children[kRight]));
        Tree first = take_first(tree->children[kLeft]);
        rebalance(tree);
        return first;
    }

    static std::size_t search(const Tree& tree, std::string_view key,
                              absl::FunctionRef<void(WatchNumber)> use) {
        if (!tree || (*tree->last_end && **tree->last_end <= key)) return 0;
        const std::size_t examined = 1 + search(tree->children[kLeft], key, use);
        if (key < tree->range.start) return examined;
        if (tree->range.contains(key))
            for (const WatchNumber watch : tree->watches) use(watch);
        return examined + search(tree->children[kRight], key, use);
    }
};

RangeWatches::RangeWatches() = default;
RangeWatches::RangeWatches(RangeWatches&&) noexcept = default;
RangeWatches& RangeWatches::operator=(RangeWatches&&) noexcept = default;
RangeWatches::~RangeWatches() = default;

void RangeWatches::add(const KeyInterval& range, WatchNumber watch) {
    Node::add(root_, range, watch);
}

void RangeWatches::remove(const KeyInterval& range, WatchNumber watch) {
    Node::remove(root_, range, watch);
}

std::size_t RangeWatches::each(std::string_view key,
                               absl::FunctionRef<void(WatchNumber)> use) const {
    return Node::search(root_, key, use);
}

}  // namespace raftbus
