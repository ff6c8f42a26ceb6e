// SPDX-License-Identifier: MPL-2.0
// cache: the parts of value files that were written or read last. The log is written past the page
// cache, so without this a new value would have to come from the disk.
//
// Owns: a share in each part; the body of a batch is not copied. Nothing here is ever out of date:
// a process uses no place twice. Must not know: keys.
#pragma once

#include <absl/container/btree_map.h>

#include <atomic>
#include <deque>
#include <optional>

#include "base/bytes.hpp"
#include "storage/values/reference.hpp"

namespace raftbus {

class ValueCache {
public:
    explicit ValueCache(std::uint64_t bytes_max) : bytes_max_(bytes_max) {}

    // The oldest parts make room.
    void add(ValuePlace place, const SharedBytes& bytes) {
        if (!parts_.try_emplace(place, bytes).second) return;
        order_.push_back(place);
        bytes_ += bytes.size() + kOverhead;
        for (; bytes_ > bytes_max_; order_.pop_front())
            bytes_ -= parts_.extract(order_.front()).mapped().size() + kOverhead;
        reported_bytes_.store(bytes_, std::memory_order_relaxed);
    }

    std::optional<SharedBytes> find(const ValueRef& ref) const {
        const auto behind = parts_.upper_bound(ref.place);
        if (behind == parts_.begin()) return std::nullopt;
        const auto& [place, bytes] = *std::prev(behind);
        const std::uint64_t from = ref.place.offset - place.offset;
        if (place.file != ref.place.file || from + ref.size > bytes.size()) return std::nullopt;
        return bytes.part(bytes.view().substr(from, ref.size));
    }

    // Any thread may call this method.
    std::uint64_t bytes() const { return reported_bytes_.load(std::memory_order_relaxed); }

private:
    static constexpr std::uint64_t kOverhead = 128;  // bytes of memory for each part

    const std::uint64_t bytes_max_;
    absl::btree_map<ValuePlace, SharedBytes> parts_;
    std::deque<ValuePlace> order_;  // oldest first
    std::uint64_t bytes_ = 0;
    std::atomic<std::uint64_t> reported_bytes_ = 0;  // A copy of bytes_, for the metrics.
};

}  // namespace raftbus
