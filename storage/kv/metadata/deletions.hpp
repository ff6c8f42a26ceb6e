// SPDX-License-Identifier: MPL-2.0
// deletions: when keys were last deleted where. A deleted key leaves nothing in the state, but the
// condition `unchanged_since` has to notice it.
//
// The memory is bounded: when it is full, the neighbours that have most in common become one
// interval, with the later of their revisions (as in CockroachDB's timestamp cache). So busy
// prefixes get coarse, quiet ones stay exact, and an answer errs only towards "changed".
//
// Owns: the intervals, as replicated state. Must not know: which keys there are.
#pragma once

#include <absl/container/btree_map.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace raftbus {

class Deletions {
public:
    static constexpr std::size_t kIntervalsMax = 4'096;
    static constexpr std::size_t kKeyBytes = 128;  // keys that agree so far are not told apart

    // A copy would point into the keys of the original.
    Deletions() = default;
    Deletions(Deletions&&) = default;
    Deletions& operator=(Deletions&&) = default;

    // Deletions are added from this revision on. Only the first call counts.
    void begin_at(std::uint64_t revision) { begun_ = begun_.value_or(revision); }
    // From cluster version 9 on, a deletion replaces only its own part of an older interval.
    // Before, the intervals that it touched became one, so a wide interval stayed new for ever.
    void split_intervals(bool split) { split_ = split; }
    // Keys from `first` to `last`, inclusive, were deleted. Revisions never fall.
    void add(std::string_view first, std::string_view last, std::uint64_t revision);
    // False: no key with that prefix was deleted after that revision.
    bool maybe_after(std::string_view prefix, std::uint64_t revision) const;

    // As one note, under this name.
    static constexpr char kSpace = 't';
    std::string encode() const;
    bool load(std::string_view content);

private:
    // Both ends are inclusive. Two intervals share at most one end, so both ends ascend together.
    struct Interval {
        std::string_view last, first;  // These point into keys_.
        auto operator<=>(const Interval&) const = default;
    };
    void add_merging(Interval added, std::uint64_t revision);
    void add_splitting(Interval added, std::uint64_t revision);
    void coarsen();
    Interval keep(Interval interval);
    void drop_unused_keys();

    std::optional<std::uint64_t> begun_;
    bool split_ = false;
    absl::btree_map<Interval, std::uint64_t> revisions_;  // of the last deletion in each
    // The bytes of the intervals' ends, among which some are no longer used. The vector never grows
    // beyond its capacity, which is about twice the size of the ends when it was last rebuilt.
    std::vector<char> keys_;
};

}  // namespace raftbus
