// SPDX-License-Identifier: MPL-2.0
// session_outcomes: the outcomes that one session remembers, in the order of their numbers.
//
// Owns: a sorted array whose beginning slides. Nearly every write adds the highest number and drops
// the lowest, and neither searches nor allocates. Must not know: what an outcome is.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace raftbus {

class SessionOutcomes {
public:
    using Numbered = std::pair<std::uint64_t, std::string>;

    auto begin() { return all_.begin() + dropped_; }
    auto begin() const { return all_.begin() + dropped_; }
    auto end() { return all_.end(); }
    auto end() const { return all_.end(); }
    std::size_t size() const { return static_cast<std::size_t>(end() - begin()); }

    // Null if there is none. Valid until the next change.
    const std::string* find(std::uint64_t number) const {
        const auto place = place_of(number);
        return place != end() && place->first == number ? &place->second : nullptr;
    }

    // False, and nothing changes, if the number has an outcome.
    bool add(std::uint64_t number, std::string outcome) {
        const auto place = place_of(number);
        if (place != end() && place->first == number) return false;
        const auto position = place - all_.cbegin();
        if (all_.size() == all_.capacity()) all_.reserve(with_spare_room(all_.size()));
        outcome.shrink_to_fit();
        all_.emplace(all_.begin() + position, number, std::move(outcome));
        return true;
    }

    // There must be one. The memory follows size(), which is what the limits count.
    void drop_first() {
        std::string().swap(begin()->second);
        if (static_cast<std::size_t>(++dropped_) * kSparePart <= size()) return;
        all_.erase(all_.begin(), begin());
        dropped_ = 0;
        if (all_.capacity() > with_spare_room(with_spare_room(all_.size() + 1)))
            all_.shrink_to_fit();
    }

private:
    // The limit on all sessions counts 64 bytes for each outcome. A slot takes 40 bytes, so the
    // array must not double when it grows.
    static constexpr std::size_t kSparePart = 4;
    static std::size_t with_spare_room(std::size_t slots) { return slots + slots / kSparePart + 1; }

    std::vector<Numbered>::const_iterator place_of(std::uint64_t number) const {
        if (size() == 0 || all_.back().first < number) return end();
        return std::ranges::lower_bound(begin(), end(), number, {}, &Numbered::first);
    }

    std::vector<Numbered> all_;
    std::ptrdiff_t dropped_ = 0;  // from the beginning of `all_`
};

}  // namespace raftbus
