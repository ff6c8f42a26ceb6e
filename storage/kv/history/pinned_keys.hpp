// SPDX-License-Identifier: MPL-2.0
// pinned_keys: the ranges of keys whose changes are recorded even without a configured history.
//
// Invariant: every change of a pinned key after the pin's `since` was recorded. A value.
#pragma once

#include <algorithm>
#include <vector>

#include "storage/kv/key_interval.hpp"

namespace raftbus {

class PinnedKeys {
public:
    bool empty() const { return pins_.empty(); }
    bool contain(std::string_view key) const {
        return std::ranges::any_of(pins_, [&](const Pin& pin) { return pin.keys.contains(key); });
    }

    // Returns the revision after which the changes of all these keys were recorded, or `otherwise`
    // if that is earlier.
    LogIndex since(const KeyInterval& keys, LogIndex otherwise) const {
        for (const Pin& pin : pins_)
            if (pin.keys.contains(keys)) otherwise = std::min(otherwise, pin.since);
        return otherwise;
    }

    // Pins the keys until that moment. Either they are pinned since `as_of`, or no change of any
    // key after `as_of` has gone unrecorded.
    void add(const KeyInterval& keys, LogIndex as_of, Moment until) {
        auto pin = std::ranges::find_if(
            pins_, [&](const Pin& one) { return one.since <= as_of && one.keys.contains(keys); });
        if (pin == pins_.end() && pins_.size() < kPinsMax)
            return pins_.push_back({keys, as_of, until});
        if (pin == pins_.end())
            pin = std::ranges::find_if(
                pins_, [](const Pin& one) { return one.keys.contains(KeyInterval()); });
        if (pin == pins_.end()) return pins_.push_back({KeyInterval(), as_of, until});
        pin->since = std::min(pin->since, as_of);
        pin->until = std::max(pin->until, until);
    }

    void release(Moment now) {
        std::erase_if(pins_, [&](const Pin& pin) { return pin.until <= now; });
    }

private:
    // Every write looks through the pins. With more of them, one pin on all keys is cheaper.
    static constexpr std::size_t kPinsMax = 32;

    struct Pin {
        KeyInterval keys;
        LogIndex since;
        Moment until;
    };
    std::vector<Pin> pins_;
};

}  // namespace raftbus
