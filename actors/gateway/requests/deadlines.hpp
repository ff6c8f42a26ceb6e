// SPDX-License-Identifier: MPL-2.0
// deadlines: when each of many things is due. Most are due in the order in which they were added.
//
// Owns: the order. Things are small numbers: indexes into a vector. All that are due within the
// same millisecond form one list, so adding and removing cost the same however many there are.
// Must not know: what the things are, timers.
#pragma once

#include <absl/container/btree_map.h>

#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <vector>

#include "base/fields.hpp"
#include "base/types.hpp"

namespace raftbus {

class Deadlines {
public:
    using Thing = std::uint32_t;
    // A deadline may count as up to this much earlier.
    static constexpr Duration kGrain{1'000};

    // `thing` must not have been added yet.
    void add(Thing thing, Moment deadline);
    // `thing` must have been added.
    void remove(Thing thing);

    // The earliest deadline; nullopt if nothing is due at any time.
    std::optional<Moment> next() const;
    // The things that are due at `now`, earliest first, and within a millisecond in the order in
    // which they were added. At most `most`.
    std::vector<Thing> due(Moment now, std::size_t most = SIZE_MAX) const;
    std::size_t size() const { return size_; }

private:
    static constexpr Thing kNone = std::numeric_limits<Thing>::max();
    struct Link {
        Moment at;  // the key of its list
        Thing before = kNone, behind = kNone;
        RAFTBUS_STATE(at, before, behind);
    };
    struct List {
        Thing first = kNone, last = kNone;
        RAFTBUS_STATE(first, last);
    };
    using Lists = absl::btree_map<Moment, List>;

    List& list(Moment at);

    std::vector<Link> links_;  // by thing
    Lists lists_;              // no list is empty
    std::size_t size_ = 0;
    RAFTBUS_STATE(links_, lists_, size_);
};

}  // namespace raftbus
