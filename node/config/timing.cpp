// SPDX-License-Identifier: MPL-2.0
#include "node/config/timing.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "node/config/table.hpp"

namespace raftbus::node {
namespace {

// Derives the timeouts of one node. It never changes an option that the user has set.
class TimingDerivation {
public:
    TimingDerivation(const Options& options, NodeSettings& settings)
        : options_(options), settings_(settings), raft_(settings.raft) {}

    void run() {
        if (!is_set("election-timeout")) derive_election_timeout();
        if (!is_set("heartbeat")) derive_heartbeat();
        if (!is_set("storage-stall") && raft_.storage_stall < raft_.election_timeout_min) {
            raft_.storage_stall = raft_.election_timeout_min;
            note("storage-stall", node_config::time_text(raft_.storage_stall), "election-timeout");
        }
        if (!is_set("fast-failover") && raft_.lease) {
            raft_.fast_failover = false;
            note("fast-failover", "off", "lease-duration");
        }
    }

private:
    using Name = node_config::Name;

    static constexpr int kHeartbeatsPerTimeout = 6;  // This is the ratio of the defaults.
    // Only the user can choose a shorter heartbeat, because heartbeats cost CPU time.
    static constexpr Duration kShortestHeartbeatForLease = 10ms;
    static constexpr Duration kStep = 10ms;  // Derived election timeouts are multiples of it.

    bool is_set(Name name) const { return options_.given(name.text); }

    void note(Name name, std::string value, Name cause) {
        std::erase_if(settings_.derived, [&](const auto& one) { return one.name == name.text; });
        settings_.derived.push_back({name.text, std::move(value), cause.text});
    }

    // Returns the shortest election timeout whose promise covers the lease; zero without a lease.
    Duration timeout_for_lease() const {
        const auto drift =
            static_cast<Duration::rep>(std::min(raft_.clock_drift_percent, kClockDriftPercentMax));
        const Duration lease =
            std::chrono::ceil<std::chrono::milliseconds>(raft_.lease.value_or(0s));
        const Duration exact = (lease * (100 + drift) + Duration(99 - drift)) / (100 - drift);
        return (exact + kStep - 1us) / kStep * kStep;
    }

    void derive_election_timeout() {
        if (2 * raft_.heartbeat >= raft_.election_timeout_min)
            set_election_timeout(kHeartbeatsPerTimeout * raft_.heartbeat, "heartbeat");
        if (raft_.election_timeout_min < timeout_for_lease())
            set_election_timeout(timeout_for_lease(), "lease-duration");
        const Duration stall = raft_.storage_stall;
        if (is_set("storage-stall") && stall < raft_.election_timeout_min &&
            stall > 2 * raft_.heartbeat && stall >= timeout_for_lease())
            set_election_timeout(stall, "storage-stall");
    }

    // The range only has to separate the candidates, so it does not double a long timeout.
    void set_election_timeout(Duration least, Name cause) {
        const Duration range =
            std::max(kHeartbeatsPerTimeout * raft_.heartbeat, least / 10 / kStep * kStep);
        raft_.election_timeout_min = least;
        raft_.election_timeout_max = least + std::min(range, least);
        note("election-timeout", node_config::show_election_timeout(settings_), cause);
    }

    void derive_heartbeat() {
        if (2 * raft_.heartbeat >= raft_.election_timeout_min)
            set_heartbeat(raft_.election_timeout_min / kHeartbeatsPerTimeout, "election-timeout");
        if (raft_.lease && *raft_.lease <= raft_.heartbeat &&
            *raft_.lease / 3 >= kShortestHeartbeatForLease)
            set_heartbeat(*raft_.lease / 3, "lease-duration");
    }

    void set_heartbeat(Duration interval, Name cause) {
        raft_.heartbeat = std::max(std::chrono::floor<std::chrono::milliseconds>(interval), 1ms);
        note("heartbeat", node_config::time_text(raft_.heartbeat), cause);
    }

    const Options& options_;
    NodeSettings& settings_;
    RaftOptions& raft_;
};

}  // namespace

void derive_timing(const Options& options, NodeSettings& settings) {
    TimingDerivation(options, settings).run();
}

}  // namespace raftbus::node
