// SPDX-License-Identifier: MPL-2.0
// scan_queue: reads of many keys that wait for their turn at the state machine.
//
// Each such read may take a whole turn. Connections take turns, and the reads of one connection
// keep their order, so that a client with many of them delays mostly itself. A read that was
// answered meanwhile, for example at its deadline, gets no further turn.
//
// Owns: the waiting reads. Must not know: what a query means, who answers.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "actors/gateway/requests/in_flight.hpp"
#include "messages/local/reads.hpp"
#include "messages/protocol/route.hpp"

namespace raftbus {

class ScanQueue {
public:
    struct Scan {
        RequestKey key;
        Query query;
        LogIndex at;  // the read is answered once this index is applied
        RAFTBUS_STATE(key, query, at);
    };

    // True for a query that may read many keys.
    static bool takes(const Query& query) {
        if (const auto* leases = std::get_if<LeaseQuery>(&query)) return leases->leases.size() != 1;
        return !std::holds_alternative<GetQuery>(query) &&
               !std::holds_alternative<TtlQuery>(query) &&
               !std::holds_alternative<QuotaQuery>(query) &&
               !std::holds_alternative<MachineQuery>(query);
    }

    // Adds a read behind those of its connection, or before them if it has had a turn already.
    void add(Scan scan, bool resumed, const InFlight& in_flight) {
        const InFlightRequest* request = in_flight.find(scan.key);
        if (!request) return;
        if (++added_ > InFlight::kPruneFrom + 2 * in_flight.size()) prune(in_flight);
        std::deque<Scan>& scans = clients_[std::string(client_of(request->route.view()))];
        scans.insert(resumed ? scans.begin() : scans.end(), std::move(scan));
    }

    // Takes the first read of the next connection; nullopt if no read waits.
    std::optional<Scan> take(const InFlight& in_flight) {
        while (!clients_.empty()) {
            auto client = clients_.upper_bound(last_client_);
            if (client == clients_.end()) client = clients_.begin();
            last_client_ = client->first;
            Scan scan = std::move(client->second.front());
            client->second.pop_front();
            if (client->second.empty()) clients_.erase(client);
            if (in_flight.has(scan.key)) return scan;
        }
        return std::nullopt;
    }
    // The connection of the last read that was taken, and a way to continue after that one.
    const std::string& last_client() const { return last_client_; }
    void continue_after(std::string client) { last_client_ = std::move(client); }

    bool empty() const { return clients_.empty(); }

private:
    void prune(const InFlight& in_flight) {
        added_ = 0;
        for (auto& [client, scans] : clients_)
            std::erase_if(scans, [&](const Scan& scan) { return !in_flight.has(scan.key); });
        std::erase_if(clients_, [](const auto& client) { return client.second.empty(); });
    }

    std::map<std::string, std::deque<Scan>, std::less<>> clients_;  // no queue is empty
    std::string last_client_;
    std::size_t added_ = 0;  // since the last prune
    RAFTBUS_STATE(clients_, last_client_, added_);
};

}  // namespace raftbus
