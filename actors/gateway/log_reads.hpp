// SPDX-License-Identifier: MPL-2.0
// log_reads: LOG, read piece by piece from this node's storage.
//
// Owns: the requests for the log. They are served one after the other, since reading the log delays
// the writes that storage has to make durable. Takes LogRead; sends ReadLog. Must not know: which
// entries are committed.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "actors/context.hpp"
#include "actors/gateway/options.hpp"
#include "actors/gateway/requests/in_flight.hpp"
#include "actors/gateway/requests/replies.hpp"

namespace raftbus {

class GatewayLogReads {
public:
    GatewayLogReads(Context& context, const GatewayOptions& options, const InFlight& in_flight,
                    Replies& replies)
        : context_(context), options_(options), in_flight_(in_flight), replies_(replies) {}

    // Takes a LOG request that is in flight.
    void add(RequestKey key, const client::Log& log);
    void on_read(const LogRead& read);

private:
    // One request, and what has been read for it.
    struct Reading {
        RequestKey key;
        LogIndex next;                       // the next entry to read
        std::uint64_t limit = 0;             // entries
        std::uint64_t bytes = 0;             // of keys and values so far
        bool full = false;                   // a limit was reached
        std::vector<Batch> batches = {};     // the entries point into them
        std::deque<std::string> texts = {};  // likewise: configurations as text
        std::vector<client::LogEntry> entries = {};
        RAFTBUS_STATE(key, next, limit, bytes, full, batches, texts, entries);
    };

    void begin_next();
    void ask();
    void take(const Batch& batch);
    client::LogEntry config_entry(const SharedBytes& body);
    bool add_entry(const client::LogEntry& entry);
    void finish(const LogRead& read);

    Context& context_;
    const GatewayOptions& options_;
    const InFlight& in_flight_;
    Replies& replies_;
    std::deque<Reading> waiting_;
    std::size_t prune_at_ = InFlight::kPruneFrom;
    std::optional<Reading> reading_;
    StorageNumber last_request_;
    RAFTBUS_STATE(waiting_, prune_at_, reading_, last_request_);
};

}  // namespace raftbus
