// SPDX-License-Identifier: MPL-2.0
// meters: the figures of the etcd port. The port's thread writes them, and any thread may read
// them.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <string_view>
#include <vector>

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

    // `method` is null for a method that is not served. Pages are not counted.
    void count_call(const Method* method, Code code);
    // Returns the counts that are not zero.
    std::vector<Calls> calls() const;

    std::atomic<std::uint64_t> connections{0}, memory_bytes{0};
    std::atomic<bool> ready{false};  // The port has started, and serves.

private:
    static constexpr std::size_t kCodes = static_cast<std::size_t>(Code::unauthenticated) + 1;
    // The rows are in the order of all_methods(), followed by one for all other methods.
    std::array<std::array<std::atomic<std::uint64_t>, kCodes>, kMethodsMax + 1> calls_{};
};

}  // namespace raftbus::etcd
