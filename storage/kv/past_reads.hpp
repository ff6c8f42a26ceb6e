// SPDX-License-Identifier: MPL-2.0
// past_reads: the reads that put the present and the past together.
//
// Owns: how an answer as of a revision is made. They pin nothing, and want large values as the
// state's own reads do. The state must be at one index. Must not know: who asks.
#pragma once

#include "storage/kv/state.hpp"

namespace raftbus {

// GetAnswer, or OutOfReach.
Answer get_as_of(KvReading& state, const GetQuery& query, Work& work);
// HistoryAnswer, or OutOfReach.
Answer history_of(KvReading& state, const HistoryQuery& query, Work& work);
// ScanAnswer, CountAnswer, or OutOfReach; as far as the work reaches. Nullopt: not done yet, and
// `query` is what is left, as of a revision that the caller has to pin.
std::optional<Answer> read_range(KvReading& state, RangeQuery& query, Work& work);

}  // namespace raftbus
