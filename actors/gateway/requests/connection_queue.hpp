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
#include "messages/check.hpp"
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
        queue.insert(end == End::front ? queue.begin() : queue.end(), std::move(request));
        ++size_;
    }

    // Takes the first request of the next connection, unless `may_take(request)` is false.
    template <class MayTake>
    std::optional<Request> take_next(const InFlight& in_flight, const MayTake& may_take) {
        while (!queues_.empty()) {
            auto next = queues_.upper_bound(last_connection_);
            if (next == queues_.end()) next = queues_.begin();
            const bool waits = in_flight.has(next->second.front().key);
            if (waits && !may_take(next->second.front())) break;
            if (waits) last_connection_ = next->first;
            Request request = pop(next->second);
            if (next->second.empty()) queues_.erase(next);
            if (waits) return request;
        }
        return std::nullopt;
    }
    std::optional<Request> take_next(const InFlight& in_flight) {
        return take_next(in_flight, [](const Request&) { return true; });
    }
    // Calls `use` with up to `most` requests of each connection for which `may_take` is true.
    template <class MayTake, class Use>
    void take_from_each(const InFlight& in_flight, std::size_t most, const MayTake& may_take,
                        const Use& use) {
        for (auto at = queues_.begin(); at != queues_.end();) {
            auto& [connection, queue] = *at;
            for (std::size_t left = may_take(connection) ? most : 0; left > 0 && !queue.empty();) {
                Request request = pop(queue);
                if (!in_flight.has(request.key)) continue;
                use(std::move(request));
                --left;
            }
            at = queue.empty() ? queues_.erase(at) : std::next(at);
        }
    }

    // The next turn belongs to the connection that follows this one.
    const std::string& last_connection() const { return last_connection_; }
    void continue_after(std::string connection) { last_connection_ = std::move(connection); }

    bool has_connection_of(std::string_view route) const {
        return queues_.contains(client_of(route));
    }
    // Returns an upper bound of the requests that are taken before a new one on that route.
    std::size_t ahead_of(std::string_view route) const {
        const auto own = queues_.find(client_of(route));
        const std::size_t turns = own == queues_.end() ? 1 : own->second.size() + 1;
        return std::min(size_, turns * queues_.size());
    }
    bool empty() const { return queues_.empty(); }
    std::size_t size() const { return size_; }

private:
    using Queue = std::deque<Request>;

    Request pop(Queue& queue) {
        CHECK(!queue.empty() && size_ >= queue.size(), "the size counts every queue");
        Request request = std::move(queue.front());
        queue.pop_front();
        --size_;
        return request;
    }
    void prune(const InFlight& in_flight) {
        for (auto& [connection, queue] : queues_)
            size_ -=
                std::erase_if(queue, [&](const Request& one) { return !in_flight.has(one.key); });
        std::erase_if(queues_, [](const auto& entry) { return entry.second.empty(); });
    }

    std::map<std::string, Queue, std::less<>> queues_;
    std::string last_connection_;
    std::size_t size_ = 0;
    RAFTBUS_STATE(queues_, last_connection_, size_);
};

}  // namespace raftbus
