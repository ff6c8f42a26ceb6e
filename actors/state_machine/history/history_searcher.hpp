// SPDX-License-Identifier: MPL-2.0
// history_searcher: advances the searches of one read at a time, so the memory of only one read's
// results is in use.
//
// Owns: the job and its bounds. Only the job may touch the searches while it runs.
// Must not know: how a query is evaluated, which reads wait.
#pragma once

#include <vector>

#include "actors/state_machine/history/history_reader.hpp"
#include "actors/state_machine/ids.hpp"
#include "storage/kv/history/history_search.hpp"

namespace raftbus {

class HistorySearcher {
public:
    // The jobs and the state must outlive the searcher.
    HistorySearcher(StateJobs& jobs, KvView& state)
        : state_(state), reader_(jobs, state, state_job::kSearchHistory) {}

    // Returns true if the read with these searches can be evaluated again.
    bool done(const std::vector<SharedSearch>& searches) const;
    // Starts a job if the searches need one and none is running. The state must be at one index.
    void advance(const std::vector<SharedSearch>& searches);
    void pause(bool paused) { reader_.pause(paused); }

private:
    KvView& state_;
    HistoryReader reader_;
};

}  // namespace raftbus
