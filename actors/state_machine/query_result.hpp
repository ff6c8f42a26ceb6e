// SPDX-License-Identifier: MPL-2.0
// query_result: what one attempt to answer a query can lead to.
#pragma once

#include <cstdint>
#include <string>
#include <variant>

#include "messages/local/reads.hpp"

namespace raftbus {

// The reason for which a read waits.
enum class ReadWait : std::uint8_t {
    recovery,      // The state is still behind what it may have shown before a restart.
    index,         // The state has not applied the read's index, or the burst has no work left.
    turn,          // The first query needs a whole turn, or several.
    value_reader,  // The reader of large values is full.
    key_reader,    // The reader of keys is full.
    keys,          // The read's keys are being loaded.
    history,       // Each query has a pending search of the history.
    deletion,      // The queries overlap a long deletion.
};
inline constexpr std::size_t kReadWaitCount = static_cast<std::size_t>(ReadWait::deletion) + 1;

// The answer is settled, but must not be sent before the next fetch has filled its large values.
struct UnfetchedAnswer {
    Answer answer;
};
// The query has found the state damaged.
struct QueryDamage {
    std::string what;
};

// A ReadWait means that the query has no answer yet, and must be evaluated again after that wait.
using QueryResult = std::variant<Answer, UnfetchedAnswer, ReadWait, QueryDamage>;

}  // namespace raftbus
