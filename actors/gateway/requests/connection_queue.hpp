// SPDX-License-Identifier: MPL-2.0
// connection_queue: requests that wait in the gateway, with one queue for each connection.
//
// Connections take turns, and the requests of one connection keep their order, so that a client
// with many requests delays mostly itself. A request that has been answered, for example at its
// deadline, is dropped when its turn comes or when such requests outnumber the others.
//
// Invariants: no connection has an empty queue, and size() is the sum of all queues. The limit on
// requests in flight bounds that sum. Must not know: what a request waits for.
#pragma once

#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "actors/gateway/requests/in_flight.hpp"
#include "base/check.hpp"
#include "messages/protocol/route.hpp"

namespace raftbus {

// `Request` has the member `RequestKey key`.
template <class Request>
class ConnectionQueue {
public:
    enum class End : std::uint8_t { front, back };

    // Does nothing if the request has been answered.
    void add(Request request, const InFlight& in_flight, End end = End::back) {
        const InFlightRequest* const waiting = in_flight.find(request.key);
        if (waiting == nullptr) return;
        if (size_ > InFlight::kPruneFrom + 2 * in_flight.size()) prune(in_flight);
        Queue& queue = queues_[std::string(client_of(waiting->route.view()))];
        if (queue.requests.empty()) queue.served = served_;
        queue.requests.insert(end == End::front ? queue.requests.begin() : queue.requests.end(),
                              std::move(request));
        ++size_;
    }

    // Takes the first request of the next connection.
    std::optional<Request> take_next(const InFlight& in_flight) {
        while (!queues_.empty()) {
            auto next = queues_.upper_bound(last_connection_);
            if (next == queues_.end()) next = queues_.begin();
            Request request = pop(next->second);
            const bool waits = in_flight.has(request.key);
            if (waits) last_connection_ = next->first;
            if (next->second.requests.empty()) queues_.erase(next);
            if (waits) return request;
        }
        return std::nullopt;
    }
    // Offers requests to `take` so that each connection gets the same sum of `cost_of(request)`.
    // If `take` returns false, the request stays, and its connection has no further turn in this
    // call. As in fair queueing, the request that would finish first goes first.
    template <class CostOf, class Take>
    void take_by_cost(const InFlight& in_flight, const CostOf& cost_of, const Take& take) {
        std::multimap<std::uint64_t, Queue*> turns;  // By the sum after the queue's first request.
        const auto line_up = [&](Queue& queue) {
            while (!queue.requests.empty() && !in_flight.has(queue.requests.front().key))
                pop(queue);
            if (!queue.requests.empty())
                turns.emplace(queue.served + cost_of(queue.requests.front()), &queue);
        };
        for (auto& [connection, queue] : queues_) line_up(queue);
        while (!turns.empty()) {
            const auto [served, queue] = *turns.begin();
            turns.erase(turns.begin());
            if (!take(queue->requests.front())) continue;
            pop(*queue);
            served_ = std::max(served_, std::exchange(queue->served, served));
            line_up(*queue);
        }
        erase_empty_queues();
    }
    // Calls `use` with up to `most` requests of each connection for which `may_take` is true.
    template <class MayTake, class Use>
    void take_from_each(const InFlight& in_flight, std::size_t most, const MayTake& may_take,
                        const Use& use) {
        for (auto at = queues_.begin(); at != queues_.end();) {
            auto& [connection, queue] = *at;
            for (std::size_t left = may_take(connection) ? most : 0;
                 left > 0 && !queue.requests.empty();) {
                Request request = pop(queue);
                if (!in_flight.has(request.key)) continue;
                use(std::move(request));
                --left;
            }
            at = queue.requests.empty() ? queues_.erase(at) : std::next(at);
        }
    }

    // The next turn belongs to the connection that follows this one.
    const std::string& last_connection() const { return last_connection_; }
    void continue_after(std::string connection) { last_connection_ = std::move(connection); }

    bool has_connection_of(std::string_view route) const {
        return queues_.contains(client_of(route));
    }
    bool empty() const { return queues_.empty(); }
    std::size_t size() const { return size_; }

private:
    struct Queue {
        std::deque<Request> requests;
        std::uint64_t served = 0;  // The sum of costs, which begins at that of the other queues.
        RAFTBUS_STATE(requests, served);
    };

    Request pop(Queue& queue) {
        CHECK(!queue.requests.empty() && size_ >= queue.requests.size(),
              "the size counts every queue");
        Request request = std::move(queue.requests.front());
        queue.requests.pop_front();
        --size_;
        return request;
    }
    void prune(const InFlight& in_flight) {
        for (auto& [connection, queue] : queues_)
            size_ -= std::erase_if(queue.requests,
                                   [&](const Request& one) { return !in_flight.has(one.key); });
        erase_empty_queues();
    }
    void erase_empty_queues() {
        std::erase_if(queues_, [](const auto& entry) { return entry.second.requests.empty(); });
    }

    std::map<std::string, Queue, std::less<>> queues_;
    std::string last_connection_;
    std::size_t size_ = 0;
    std::uint64_t served_ = 0;  // The highest sum of costs at which a queue has had a turn.
    RAFTBUS_STATE(queues_, last_connection_, size_, served_);
};

}  // namespace raftbus
