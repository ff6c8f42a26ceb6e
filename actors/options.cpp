// SPDX-License-Identifier: MPL-2.0
#include "actors/options.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "base/duration.hpp"

namespace raftbus {
namespace {

constexpr std::uint32_t kPriorityMax = 1'000'000;

// Returns the time as the value of an option, rounded down to milliseconds.
std::string as_option(Duration time) {
    return std::to_string(std::max<Duration::rep>(time / 1ms, 1)) + "ms";
}

// A timeout that is not set follows from the others, so the removal of one resolves a conflict.
std::optional<OptionFault> fault_in_timing(const RaftOptions& options) {
    const Duration timeout = options.election_timeout_min;
    if (timeout >= options.election_timeout_max)
        return OptionFault{
            {"election-timeout"},
            "the first must be less than the second, because nodes choose random timeouts between "
            "them",
            "use a range such as " + as_option(timeout) + "-" + as_option(2 * timeout + 1ms)};
    if (options.heartbeat <= 0s || 2 * options.heartbeat >= timeout)
        return OptionFault{
            {"heartbeat", "election-timeout"},
            "a heartbeat of " + in_words(options.heartbeat) +
                " must be more than zero and less than half of the minimum election "
                "timeout, " +
                in_words(timeout),
            options.heartbeat <= 0s
                ? "remove --heartbeat"
                : "remove --election-timeout, so that it follows from the heartbeat"};
    if (options.storage_stall < timeout)
        return OptionFault{{"storage-stall"},
                           "must be at least the minimum election timeout, " + in_words(timeout) +
                               ", or every brief disk stall would change the leader",
                           "remove --storage-stall, so that it follows from the election timeout"};
    return std::nullopt;
}

std::optional<OptionFault> fault_in_lease(const RaftOptions& options) {
    if (options.clock_drift_percent > kClockDriftPercentMax)
        return OptionFault{{"clock-drift"},
                           "is a percentage, at most " + std::to_string(kClockDriftPercentMax)};
    if (!options.lease) return std::nullopt;
    const Duration longest =
        longest_lease(options.election_timeout_min, options.clock_drift_percent);
    if (*options.lease <= options.heartbeat)
        return OptionFault{
            {"lease-duration"},
            "a lease of " + in_words(*options.lease) + " must be longer than the heartbeat, " +
                in_words(options.heartbeat),
            "use a longer lease, such as " + as_option(options.heartbeat * 3 / 2 + 1ms) +
                "; a number without a unit means milliseconds, so write 5s for five seconds"};
    if (*options.lease > longest)
        return OptionFault{
            {"lease-duration", "election-timeout"},
            "must be at most " + in_words(longest) + ": the minimum election timeout, " +
                in_words(options.election_timeout_min) + ", with clocks that are off by " +
                std::to_string(options.clock_drift_percent) + " %",
            "use a shorter lease, or a longer --election-timeout"};
    if (options.fast_failover)
        return OptionFault{{"fast-failover", "lease-duration"},
                           "cannot be used together with leases (--lease-duration): a lease "
                           "promises that no voter votes early",
                           "remove one of the two"};
    return std::nullopt;
}

}  // namespace

// The arguments may come from a peer, so they are clamped first.
Duration longest_lease(Duration promise, std::uint64_t drift_percent) {
    const auto drift = static_cast<Duration::rep>(std::min<std::uint64_t>(drift_percent, 100));
    const Duration length = std::clamp(promise, Duration(), Duration(kIndexEnd));
    return std::chrono::floor<std::chrono::milliseconds>(length * (100 - drift) / (100 + drift));
}

std::optional<OptionFault> fault_in(const RaftOptions& options) {
    if (auto fault = fault_in_timing(options)) return fault;
    if (auto fault = fault_in_lease(options)) return fault;
    if (options.priority > kPriorityMax)
        return OptionFault{{"priority"}, "must be at most " + std::to_string(kPriorityMax)};
    return std::nullopt;
}

void check_usable(const RaftOptions& options) {
    CHECK(options.heartbeat > 0s);
    CHECK(options.heartbeat < options.election_timeout_min,
          "followers hear a leader before they time out");
    CHECK(options.election_timeout_min <= options.election_timeout_max,
          "election timeouts are drawn from a range");
    CHECK(!options.lease || *options.lease <= options.election_timeout_min,
          "a lease ends before followers vote for another leader");
    CHECK(options.pacing.burst_messages > 0);
    CHECK(options.snapshot_bytes_per_second > 0);
    CHECK(options.snapshot_piece_bytes > 0);
    CHECK(options.snapshot_in_flight_max > 0, "snapshots make progress");
}

}  // namespace raftbus
