// SPDX-License-Identifier: MPL-2.0
// revision_window: sorts a part of a store's keys by their revisions, in bounded memory.
//
// A node reads keys in their own order, but etcd's file needs them in the order of their revisions.
// The caller offers every key of the store, and the window keeps the earliest ones from its start
// on. Invariant: it holds exactly the offered keys that lie between its start and its end.
#pragma once

#include <absl/container/btree_map.h>

#include <cstdint>
#include <optional>
#include <utility>

#include "base/check.hpp"
#include "etcd/api/messages.hpp"

namespace raftbus::etcd {

class RevisionWindow {
public:
    struct Place {
        std::int64_t revision = 0;
        Bytes key = {};
        auto operator<=>(const Place&) const = default;
    };
    using Records = absl::btree_map<Place, std::size_t>;  // The size of each key's record.

    RevisionWindow() = default;
    explicit RevisionWindow(Place start) : start_(std::move(start)) {}

    void offer(Place place, std::size_t record_bytes) {
        if (place < start_ || (end_ && place >= *end_)) return;
        memory_ += memory_of(place);
        const bool is_new = records_.emplace(std::move(place), record_bytes).second;
        CHECK(is_new, "each key is offered once");
    }
    // Leaves the latest keys to the next window. At least one key stays, so every window advances.
    void shrink_to(std::uint64_t memory_max) {
        while (memory_ > memory_max && records_.size() > 1) {
            end_ = std::move(records_.extract(std::prev(records_.end())).key());
            memory_ -= memory_of(*end_);
        }
    }

    const Records& records() const { return records_; }
    std::uint64_t memory() const { return memory_; }
    // Returns the start of the next window, or nothing if this window is the last one.
    const std::optional<Place>& end() const { return end_; }
    bool has_all_keys() const { return start_ == Place{} && !end_; }

private:
    // The nodes of the tree are at least half full.
    static std::uint64_t memory_of(const Place& place) {
        return 2 * sizeof(Records::value_type) + place.key.size();
    }

    Place start_;
    std::optional<Place> end_;
    Records records_;
    std::uint64_t memory_ = 0;
};

}  // namespace raftbus::etcd
