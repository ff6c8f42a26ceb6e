// SPDX-License-Identifier: MPL-2.0
// past_reads: the reads that put the present and the past together.
//
// Owns: how an answer as of a revision is made. They pin nothing, and want large values as the
// state's own reads do. The state must be at one index. Must not know: who asks.
#pragma once

#include "storage/kv/history/history_search.hpp"
#include "storage/kv/state.hpp"

namespace raftbus {

// `search` is null at first. If a function returns nullopt and leaves a pending search, the caller
// advances that search and repeats the call with it.

// GetAnswer, or OutOfReach.
std::optional<Answer> get_as_of(KvReading& state, const GetQuery& query, SharedSearch& search,
                                Work& work);
// ScanAnswer, or OutOfReach. The search is that of the first key. The answer ends before any other
// key whose search needs a job. If the query has waited for its keys, the answer also ends before
// any other key that is still not in memory.
std::optional<Answer> get_many(KvReading& state, const KeysQuery& query, SharedSearch& search,
                               Work& work);
// HistoryAnswer, RevisionTooLarge, or OutOfReach.
std::optional<Answer> history_of(KvReading& state, const HistoryQuery& query, SharedSearch& search,
                                 Work& work);
// Returns true if the search of an earlier read_range() also serves this query.
bool continues(HistorySearch& search, const RangeQuery& query);
// Returns true if the search for this page is worth keeping for `rest`, which follows the page.
bool serves_next_page(const HistorySearch& search, const RangeQuery& rest, const ScanAnswer& page);

// ScanAnswer, CountAnswer, or OutOfReach; as far as the work reaches. Nullopt: not done yet, and
// `query` is what is left, as of a revision that the caller has to pin. The search may be used for
// that rest.
std::optional<Answer> read_range(KvReading& state, RangeQuery& query, SharedSearch& search,
                                 Work& work);

}  // namespace raftbus
