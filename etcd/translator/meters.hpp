// SPDX-License-Identifier: MPL-2.0
// meters: the figures of the etcd port. The port's thread writes them, and any thread may read
// them.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <string_view>
#include <vector>

#include "base/time_buckets.hpp"
#include "etcd/api/rpc_status.hpp"

namespace raftbus::etcd {

struct Method;

class Meters {
public:
    static constexpr std::size_t kMethodsMax = 80;

    // The names are those of the labels of gRPC's Prometheus metrics.
    struct Calls {
        std::string_view type, service, method, code;
        std::uint64_t count = 0;
    };

    struct MethodTotals {
        Calls started;  // It has no code.
        TimeBuckets durations;
    };

    // No result includes the calls of pages.
    void count_start(const Method& method);
    void count_end(const Method& method, Code code, Duration took);
    void count_received(const Method& method, std::uint64_t bytes);
    void count_sent(const Method& method, std::uint64_t bytes);
    // Counts the start and the end of a call whose method is not served.
    void count_unimplemented();

    // Returns the counts of ended calls that are not zero. The counts of OK and Unavailable are
    // always included, because a sum over no series has no value in Prometheus.
    std::vector<Calls> calls() const;
    std::vector<MethodTotals> totals() const;
    // These two methods return the size of the messages, without their framing.
    std::uint64_t received_bytes() const { return received_bytes_; }
    std::uint64_t sent_bytes() const { return sent_bytes_; }

    std::atomic<std::uint64_t> connections{0}, memory_bytes{0};
    // The value of --quota-backend-bytes that is in force, or 0, and the size that it limits.
    std::atomic<std::uint64_t> quota_bytes{0}, live_bytes{0};
    std::atomic<std::uint64_t> health_successes{0}, health_failures{0};  // The answers of /health.
    std::atomic<bool> ready{false};  // The port has started, and serves.

private:
    static constexpr std::size_t kCodes = static_cast<std::size_t>(Code::unauthenticated) + 1;
    using Counter = std::atomic<std::uint64_t>;
    struct Row {
        Counter started{0}, sum_us{0};
        std::array<Counter, kCodes> ended{};
        std::array<Counter, TimeBuckets::kBuckets> durations{};
    };

    Row& row_of(const Method& method);
    // Returns the rows of the methods of gRPC and the row of all other methods, with their labels.
    std::vector<std::pair<Calls, const Row*>> labelled_rows() const;

    // The rows are in the order of all_methods(), followed by one for all other methods.
    std::array<Row, kMethodsMax + 1> rows_{};
    Counter received_bytes_{0}, sent_bytes_{0};
};

}  // namespace raftbus::etcd
