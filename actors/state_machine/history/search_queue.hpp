// SPDX-License-Identifier: MPL-2.0
// search_queue: the reads that wait for searches of the history. Jobs advance the searches of the
// oldest read, so the memory of only one read's results is in use.
//
// Owns: these reads, and the bounds of one job. Must not know: how a query is evaluated.
#pragma once

#include <deque>

#include "actors/state_machine/history/history_reader.hpp"
#include "actors/state_machine/ids.hpp"
#include "storage/kv/history/history_search.hpp"

namespace raftbus {

// A read that is evaluated again later.
struct HeldRead {
    Envelope envelope;
    ReadState read;
    // The search of each query, or null. The list may be shorter than the queries.
    std::vector<SharedSearch> searches = {};
};

class SearchQueue {
public:
    // The context and the state must outlive the queue.
    SearchQueue(Context& context, KvView& state)
        : state_(state), reader_(context, state, state_job::kSearchHistory) {}

    // Each query of the read must have a pending search.
    void add(HeldRead read) { reads_.push_back(std::move(read)); }
    // Returns true if the oldest read can be evaluated again, which take() then returns.
    bool due() const;
    HeldRead take();
    // Starts a job for the oldest read if it needs one. The state must be at one index.
    void start_job();
    HistoryReader& reader() { return reader_; }

    std::optional<HeldRead> remove(ReadNumber number);
    std::deque<HeldRead> remove_all() { return std::exchange(reads_, {}); }
    std::size_t size() const { return reads_.size(); }

private:
    KvView& state_;
    HistoryReader reader_;
    std::deque<HeldRead> reads_;  // Only the job may touch the first read's searches meanwhile.
};

}  // namespace raftbus
