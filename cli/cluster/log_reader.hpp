// SPDX-License-Identifier: MPL-2.0
// log_reader: reads parts of one node's Raft log, counted in entries or in rows of the log table.
//
// Owns: paging, and the bound on a search through ticks. Must not know: how a row looks.
#pragma once

#include <string>
#include <utility>

#include "cli/cluster/log_table.hpp"
#include "clients/cpp/blocking/client.hpp"

namespace raftbus::cli {

// Consecutive entries of a LOG reply, oldest first.
struct LogPart {
    Value::List entries;
    bool gave_up = false;  // The search reached its bound before it had found enough rows.
};

// Sends all requests to the same node. Its methods throw Failure if that node does not answer.
class NodeLogReader {
public:
    // A search for rows reads about this many entries at most, which are a day of ticks. It also
    // ends after the client's timeout.
    static constexpr std::uint64_t kSearchedMax = 100'000;

    // `client` must outlive the reader.
    NodeLogReader(blocking::Client& client, std::string endpoint,
                  std::uint64_t searched_max = kSearchedMax)
        : client_(client), endpoint_(std::move(endpoint)), searched_max_(searched_max) {}

    // Returns at most `limit` entries from index `from` on.
    Value::List entries(std::uint64_t from, std::uint64_t limit) const;
    // Returns the newest `limit` entries between the indexes `first` and `last`.
    Value::List newest_entries(std::uint64_t first, std::uint64_t last, std::uint64_t limit) const;
    // Returns the entries of at most `rows` rows from index `from` on.
    LogPart rows_from(std::uint64_t from, std::uint64_t rows) const;
    // Returns the entries of the newest `rows` rows between the indexes `first` and `last`.
    LogPart newest_rows(std::uint64_t first, std::uint64_t last, std::uint64_t rows) const;
    // Returns the refused writes among `entries`, as far as the node has applied them and reports
    // refusals. A failed request only shortens the result.
    LogRefusals refusals(const Value::List& entries) const;

private:
    // Returns up to `limit` entries that directly precede the index `end`, from `first` on.
    Value::List page_before(std::uint64_t first, std::uint64_t end, std::uint64_t limit) const;
    // Returns the lowest index that the entry covers, but at least `first`.
    std::uint64_t start_of(const Value& entry, std::uint64_t first) const;

    blocking::Client& client_;
    const std::string endpoint_;
    const std::uint64_t searched_max_;
};

}  // namespace raftbus::cli
