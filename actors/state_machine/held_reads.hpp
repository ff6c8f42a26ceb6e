// SPDX-License-Identifier: MPL-2.0
// held_reads: the one place in which the state machine keeps the reads that it cannot answer yet.
//
// Invariants: each read is held at most once, and is in exactly the queue of what it awaits. A read
// has a set of keys if and only if it awaits that set. The gateway's limit on requests in flight
// bounds the number of reads. Must not know: how a query is evaluated, when a wait ends.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "actors/state_machine/query_result.hpp"
#include "messages/envelope.hpp"
#include "messages/local/reads.hpp"
#include "storage/kv/history/history_search.hpp"
#include "storage/kv/lookups/key_set.hpp"
#include "storage/kv/scan_stops.hpp"

namespace raftbus {

// The evaluations of a read that have ended without an answer.
struct ReadStops {
    ScanStops scan;          // The record of the first query's scan.
    std::uint32_t keys = 0;  // How often the read has waited for keys to be loaded.
};

// A read that is evaluated again later.
struct HeldRead {
    Envelope envelope;
    ReadState read;
    // The search of each query, or null. The list may be shorter than the queries.
    std::vector<SharedSearch> searches = {};
    std::shared_ptr<KeySet> keys = {};
    ReadStops stops = {};
};

class HeldReads {
public:
    enum class End : std::uint8_t { front, back };

    // A queue is ordered by arrival. The queue ReadWait::index is ordered by the index first.
    void add(HeldRead read, ReadWait wait, End end = End::back);
    // Returns nullopt if the read is not held.
    std::optional<HeldRead> take(ReadNumber number);
    // The queue must not be empty.
    HeldRead take_first(ReadWait wait);
    std::vector<HeldRead> take_all();

    // These two methods return null if the queue has no such read.
    const HeldRead* first(ReadWait wait) const;
    template <class Matches>
    const HeldRead* first(ReadWait wait, Matches matches) const {
        for (const auto& [place, number] : queue_of(wait))
            if (const HeldRead& read = entries_.at(number).read; matches(read)) return &read;
        return nullptr;
    }

    template <class Use>
    void each(ReadWait wait, Use use) const {
        for (const auto& [place, number] : queue_of(wait)) use(entries_.at(number).read);
    }

    void forget_searches();

    std::size_t size() const { return entries_.size(); }
    std::size_t size(ReadWait wait) const { return queue_of(wait).size(); }

private:
    using Place = std::pair<LogIndex, std::int64_t>;
    using Queue = std::map<Place, ReadNumber>;
    struct Entry {
        HeldRead read;
        ReadWait wait;
        Place place;  // The read's key in the queue of `wait`.
    };

    Queue& queue_of(ReadWait wait) { return queues_[static_cast<std::size_t>(wait)]; }
    const Queue& queue_of(ReadWait wait) const { return queues_[static_cast<std::size_t>(wait)]; }

    std::map<ReadNumber, Entry> entries_;
    std::array<Queue, kReadWaitCount> queues_;
    std::int64_t additions_ = 0;  // A read at the front has the negated count as its place.
};

}  // namespace raftbus
