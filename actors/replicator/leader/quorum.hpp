// SPDX-License-Identifier: MPL-2.0
// quorum: what majorities have reached. Pure. Must not know: what is compared (indexes, rounds,
// moments).
#pragma once

#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <functional>
#include <optional>
#include <vector>

#include "base/check.hpp"
#include "base/types.hpp"

namespace raftbus {

// One value for each voter. A set of up to seven voters needs no heap memory.
template <class T>
using VoterValues = absl::InlinedVector<T, 7>;

// The greatest value that more than half of `values` (one per voter, at least one) reach.
template <class T>
T reached_by_majority(VoterValues<T> values) {
    CHECK(!values.empty());
    const auto median = values.begin() + static_cast<std::ptrdiff_t>(values.size() / 2);
    std::nth_element(values.begin(), median, values.end(), std::greater<>());
    return *median;
}

// The greatest value that a majority of each voter set reaches (Raft §6). `value_of` is called for
// every voter.
template <class ValueOf>
auto reached_by_majorities(const std::vector<std::vector<NodeId>>& voter_sets, ValueOf value_of) {
    using Value = decltype(value_of(NodeId()));
    CHECK(!voter_sets.empty());
    std::optional<Value> least;
    for (const std::vector<NodeId>& voters : voter_sets) {
        VoterValues<Value> values;
        for (const NodeId voter : voters) values.push_back(value_of(voter));
        const Value reached = reached_by_majority(std::move(values));
        least = std::min(least.value_or(reached), reached);
    }
    return *least;
}

}  // namespace raftbus
