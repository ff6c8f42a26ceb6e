// SPDX-License-Identifier: MPL-2.0
// queries: makes the answer to one query from the state, and keeps readable what will be read on:
// the rest of a scan, and what keys held before the changes that watches may be told again.
//
// Owns: for how long that is pinned (storage/kv/past.hpp), and how much time has passed since the
// state was last told the time. Must not know: who waits for what.
#pragma once

#include "actors/state_machine/watch_registry.hpp"
#include "actors/timer.hpp"
#include "storage/kv/state.hpp"

namespace raftbus {

// After a page that is not the last, its revision stays readable for this long.
inline constexpr Duration kPinnedFor = std::chrono::seconds(30);

class Queries {
public:
    // All of them outlive it.
    Queries(Context& context, KvState& state, const WatchRegistry& watches, TimerId tick)
        : context_(context), state_(state), watches_(watches), tick_(context, tick) {}

    // The state is at one index, for these three. Nullopt: not done yet; ask again, with `rest` if
    // that was set.
    std::optional<Answer> answer(const Query& query, std::optional<Query>& rest, Work& work);
    // For a watch that tells previous values from that revision on; 0: from the next one.
    void pin_for(const WatchedKey& key, LogIndex from);
    // For all such watches that have begun.
    void pin_watched();

    // Call it when entries were applied, or the state was replaced.
    void applied();
    // `readable`: the state is sound, and at one index.
    void on_timer(TimerId id, bool readable);

private:
    std::optional<Answer> scan(const ScanQuery& query, Work& work);
    std::optional<Answer> range(RangeQuery query, std::optional<Query>& rest, Work& work);
    WallTime now() const;
    TtlAnswer with_ttl(std::string_view key, Work& work);
    LeaseAnswer leases(const LeaseQuery& query, Work& work) const;
    void pin(const KeyInterval& keys, LogIndex as_of);

    Context& context_;
    KvState& state_;
    const WatchRegistry& watches_;
    Timer tick_;          // runs while the past has pins, or what they have left
    WallTime clock_;      // of the state,
    Moment clock_since_;  // which it has shown since then
};

}  // namespace raftbus
