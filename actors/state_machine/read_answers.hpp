// SPDX-License-Identifier: MPL-2.0
// read_answers: collects the results of the queries of one read, in their order.
//
// A read gets one reply now, and at most one later reply. So all postponed queries wait for the
// same thing, which the first of them determines. The gateway asks again for the others.
//
// Invariant: the later reply has one answer for each LaterAnswer of the first reply.
// Must not know: how a query is evaluated, when a wait ends.
#pragma once

#include <cstdint>
#include <variant>
#include <vector>

#include "actors/state_machine/query_result.hpp"
#include "storage/kv/history/history_search.hpp"

namespace raftbus {

class ReadAnswers {
public:
    struct NoLaterReply {};
    // These answers are sent when their large values have been fetched.
    struct AfterFetch {
        std::vector<Answer> answers;
    };
    // These queries are evaluated again after the wait.
    struct AfterWait {
        ReadWait wait;
        std::vector<Query> queries;
        std::vector<SharedSearch> searches;  // The search of each query, or null.
    };
    struct Replies {
        std::vector<Answer> now;
        std::variant<NoLaterReply, AfterFetch, AfterWait> later;
    };

    explicit ReadAnswers(std::size_t queries);

    void add(Answer&& answer);
    void add_unfetched(Answer&& answer);
    void add_waiting(ReadWait wait, const Query& query, SharedSearch search);
    // Requires at least one result.
    Replies finish() &&;

    bool empty() const { return replies_.now.empty(); }
    // Returns the size of the keys and values that the queries have read.
    std::uint64_t bytes() const { return bytes_; }

private:
    Replies replies_;
    std::uint64_t bytes_ = 0;
};

}  // namespace raftbus
