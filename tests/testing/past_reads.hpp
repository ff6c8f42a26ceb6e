// SPDX-License-Identifier: MPL-2.0
// past_reads: runs a read of the past to its end, with the jobs that the state machine would start.
#pragma once

#include <functional>

#include "storage/kv/history/history.hpp"
#include "storage/kv/past_reads.hpp"

namespace raftbus::testing {

// `read` is get_as_of, history_of or read_range. `meanwhile` runs after each step but the last.
template <class Read, class Query>
Answer finish_read(Read read, KvState& state, Query& query, std::uint64_t budget = UINT64_MAX,
                   const std::function<void()>& meanwhile = {}) {
    SharedSearch search;
    for (std::size_t steps = 0;; ++steps) {
        CHECK(steps < 100'000, "every step makes progress");
        if (search && search->pending) {
            std::uint64_t one_segment = 1;
            search->advance(state.history().view({}, state.applied().index), *state.segments(),
                            one_segment);
        } else if (Work work(budget); auto answer = read(state, query, search, work)) {
            return *std::move(answer);
        }
        if (meanwhile) meanwhile();
    }
}

// Runs the write of the history that is due, if there is one.
inline void write_history(KvState& state) {
    if (const auto write = state.history().begin_write()) {
        write->run(*state.segments());
        state.history().end_write(*write);
    }
}

}  // namespace raftbus::testing
