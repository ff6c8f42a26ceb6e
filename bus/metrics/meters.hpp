// SPDX-License-Identifier: MPL-2.0
// meters: what a node's threads measure about their actors. Any thread may read a meter at any
// time. Must not know: how the numbers are shown.
#pragma once

#include <array>
#include <atomic>

#include "base/time_buckets.hpp"
#include "messages/catalog.hpp"

namespace raftbus {

// Only one thread adds, so that takes no locked instruction.
class CountMeter {
public:
    void add(std::uint64_t more = 1) { value_.store(value() + more, std::memory_order_relaxed); }
    std::uint64_t value() const { return value_.load(std::memory_order_relaxed); }

private:
    std::atomic<std::uint64_t> value_{0};
};

// Only one thread adds.
class TimeMeter {
public:
    void add(Duration took) {
        counts_[TimeBuckets::bucket_of(TimeBuckets::us_of(took))].add();
        sum_us_.add(TimeBuckets::us_of(took));
    }
    TimeBuckets read() const {
        TimeBuckets read{.sum_us = sum_us_.value()};
        for (const CountMeter& count : counts_) read.counts.push_back(count.value());
        return read;
    }

private:
    std::array<CountMeter, TimeBuckets::kBuckets> counts_;
    CountMeter sum_us_;
};

struct alignas(64) ActorMeters {
    std::atomic<std::int64_t> queued{0};       // messages in its mailbox; all senders add
    std::atomic<Moment> turn_since{Moment()};  // 0: no turn is under way
    TimeMeter turns;
    TimeMeter waits;  // of messages in its mailbox
    std::array<CountMeter, kMessageCount> handled;

    // Returns 0 between turns.
    Duration turn_age(Moment now) const {
        const Moment since = turn_since.load();
        return since == Moment() ? Duration() : now - since;
    }
};

class NodeMeters {
public:
    ActorMeters& of(ActorName actor) { return actors_[static_cast<std::size_t>(actor)]; }
    const ActorMeters& of(ActorName actor) const {
        return actors_[static_cast<std::size_t>(actor)];
    }

private:
    std::array<ActorMeters, kActorCount> actors_;
};

}  // namespace raftbus
