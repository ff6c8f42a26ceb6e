// SPDX-License-Identifier: MPL-2.0
// queries: makes the answer to one query from the state, and keeps readable what will be read on:
// the rest of a scan, and what keys held before the changes that watches may be told again.
//
// Owns: for how long that is pinned in the history, and how much time has passed since the
// state was last told the time. Must not know: who waits for what.
#pragma once

#include "actors/state_machine/ids.hpp"
#include "actors/state_machine/query_result.hpp"
#include "actors/timer.hpp"
#include "storage/kv/history/history_search.hpp"
#include "storage/kv/key_interval.hpp"
#include "storage/kv/state.hpp"

namespace raftbus {

class Queries {
public:
    // All references must outlive this object. `on_release_due` must renew the pins that are still
    // needed, and then call release_pins().
    Queries(Context& context, TimerTable& timers, KvReading& state, Timer::Handler on_release_due)
        : context_(context),
          state_(state),
          tick_(timers, state_timer::kReleasePins, std::move(on_release_due)) {}

    // Returns true if the answer may contain a large value that no cache has.
    bool may_need_large_value(const Query& query) const;
    // The next two methods require the state to be at one index.
    // The caller must have a pass of look-ups that collects its misses. `search` is null at first,
    // and must be advanced after ReadWait::history. Unless `may_fetch`, a query that may need a
    // large value gets ReadWait::value_reader.
    QueryResult answer(const Query& query, SharedSearch& search, bool may_fetch, Work& work);
    // Keeps the values readable that changes from revision `from` on replace; 0 is the next one.
    void pin_from(const KeyInterval& keys, LogIndex from);

    // Call it when entries were applied, or the state was replaced.
    void applied();
    void forget_searches() { unfinished_.clear(); }
    // Returns the moment until which a pin that is made now lasts.
    Moment pin_end() const;
    // Starts the timer if the history has something to release or to expire.
    void schedule_release();
    // Releases the expired pins and trims the history. The state must be intact and at one index.
    void release_pins();

private:
    bool awaits_deletion(const Query& query) const;
    QueryResult evaluate_in_memory(const Query& query, SharedSearch& search, Work& work);
    QueryResult evaluate(const Query& query, SharedSearch& search, Work& work);
    QueryResult scan(const ScanQuery& query, Work& work);
    QueryResult range(const RangeQuery& asked, SharedSearch& search, Work& work);
    WallTime now() const;
    TtlAnswer with_ttl(std::string_view key, Work& work);
    LeaseAnswer leases(const LeaseQuery& query, Work& work) const;
    void pin(const KeyInterval& keys, LogIndex as_of);
    // Pins all keys if the history has that revision; 0 means the applied one.
    void pin_revision(LogIndex as_of);

    Context& context_;
    KvReading& state_;
    const LargeValues& values_ = state_.values();
    KeyLookups& lookups_ = state_.lookups();
    Timer tick_;  // It runs while the history ages.
    // The searches of the newest unfinished range reads, for their next turns or pages.
    std::vector<SharedSearch> unfinished_;
    WallTime clock_;      // of the state,
    Moment clock_since_;  // which it has shown since then
};

}  // namespace raftbus
