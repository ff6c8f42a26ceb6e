// SPDX-License-Identifier: MPL-2.0
// figures: the arithmetic on a node's counters and histograms. Pure.
#pragma once

#include <cstdint>

#include "base/time_buckets.hpp"
#include "node/figures.hpp"

namespace raftbus::observe {

using node::Counters;
using node::Figures;

// Returns how much each counter has grown. A counter that has started again counts from 0.
Counters growth_between(const Counters& before, const Counters& after);

// Returns the times of all requests except STATUS, with which monitors poll.
TimeBuckets requests_without_polls(const Counters& counters);
// Returns the number of messages that the actor has handled, except those that polls have caused.
std::uint64_t messages_without_polls(const Counters& counters, ActorName actor);
// True for the types of message with which a node collects the figures of its status.
bool serves_only_polling(std::string_view type);
// True for the types of message of which each request causes one, including a poll.
bool carries_client_frames(std::string_view type);

// Each of the following functions returns 0 for an empty histogram.
void add_times(TimeBuckets& sum, const TimeBuckets& more);
std::uint64_t count_of(const TimeBuckets& times);
Duration mean_of(const TimeBuckets& times);
// The result is interpolated within its bucket.
Duration quantile_of(const TimeBuckets& times, double share);
// Returns the mean in which each duration counts as often as it is long. Most of the total time
// belongs to durations of about that length, however many short ones there are.
Duration weighted_mean_of(const TimeBuckets& times);

double seconds_in(Duration duration);

}  // namespace raftbus::observe
