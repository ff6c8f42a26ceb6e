// SPDX-License-Identifier: MPL-2.0
// version_wait: holds requests that arrive before the node knows the cluster's version and
// settings, or before the cluster reaches the version that they need.
//
// Owns: copies of these requests, and the time for which they wait. The requests stay in flight.
// Must not know: which version a request needs, how a request is executed.
#pragma once

#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "actors/gateway/ids.hpp"
#include "actors/gateway/requests/in_flight.hpp"
#include "actors/timer.hpp"

namespace raftbus {

class VersionWait {
public:
    // Requests wait for a newer version for at most `timeout` after the node has found a leader.
    VersionWait(Context& context, TimerTable& timers, const InFlight& in_flight, Duration timeout,
                Timer::Handler on_timeout)
        : context_(context),
          in_flight_(in_flight),
          timeout_(timeout),
          timer_(timers, gateway_timer::kVersionWait, std::move(on_timeout)) {}

    // The timeout starts with the first leader, and starts again when the node has caught up.
    void on_leader() {
        if (!since_) since_ = context_.now();
    }
    void on_caught_up() { since_ = context_.now(); }
    bool timed_out() const { return since_ && context_.now() >= *since_ + timeout_; }
    // Starts the timer for the timeout, if any request is waiting. Some requests wait beyond it.
    void start_timer() {
        if (!requests_.empty() && since_ && !timed_out() && !timer_.running())
            timer_.start(*since_ + timeout_ - context_.now());
    }

    void add(RequestKey key, std::string_view body) {
        requests_.emplace_back(key, SharedBytes::copy(body));
        waiting_.insert(key);
        in_flight_.prune(requests_, prune_at_, [](const auto& request) { return request.first; });
    }
    // Offers each request, oldest first, to `try_begin(key, body)`, which returns false if the
    // request has to keep waiting.
    template <class TryBegin>
    void retry(TryBegin try_begin) {
        for (const auto& [key, body] : std::exchange(requests_, {})) {
            waiting_.erase(key);
            if (in_flight_.has(key) && !try_begin(key, body.view()))
                waiting_.insert(requests_.emplace_back(key, body).first);
        }
    }
    // Ends the wait of a request that the caller answers. Returns false if it was not waiting.
    bool remove(RequestKey key) { return waiting_.erase(key) > 0; }
    // Frees the bodies of removed requests, which no longer count against any limit.
    void free_removed() {
        if (waiting_.size() < requests_.size())
            std::erase_if(requests_, [&](const auto& one) { return !in_flight_.has(one.first); });
    }

private:
    Context& context_;
    const InFlight& in_flight_;
    const Duration timeout_;
    std::vector<std::pair<RequestKey, SharedBytes>> requests_;  // with their bodies, oldest first
    std::set<RequestKey> waiting_;                 // the requests that were not removed
    std::size_t prune_at_ = InFlight::kPruneFrom;  // see InFlight::prune()
    std::optional<Moment> since_;                  // the start of the timeout
    Timer timer_;
    RAFTBUS_STATE(requests_, waiting_, prune_at_, since_, timer_);
};

}  // namespace raftbus
