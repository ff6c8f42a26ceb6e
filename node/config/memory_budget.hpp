// SPDX-License-Identifier: MPL-2.0
// memory_budget: sizes a node's caches, tables and buffers from `--memory`.
//
// docs/internals/store.md lists the shares. tests/system/limits/memory_soak.py checks that all of
// them fit into 1 GiB together with the largest leases and sessions that a cluster accepts.
//
// Owns: the default budget, and each consumer's share. Must not know: what happens at a bound.
#pragma once

#include <cstdint>

#include "base/os/memory_limit.hpp"
#include "node/config/options.hpp"

namespace raftbus::node {

class MemoryBudget {
public:
    // A node needs about this much for its caches and a few requests of the maximum size.
    static constexpr std::uint64_t kBytesMin = 256 << 20;

    explicit MemoryBudget(std::uint64_t bytes) : bytes_(bytes) {}

    // Returns the budget of a node without `--memory`.
    static std::uint64_t default_bytes(const HostMemory& host);

    // Returns the memory that the caches of records and blocks share with leases, sessions,
    // expiries and history.
    std::uint64_t state_bytes() const { return bytes_ / 8 * 3; }
    // Returns the size of a buffer for clients whose size is `full` in a large budget.
    std::uint64_t buffer_bytes(std::uint64_t full) const { return between(full / 8, full); }
    // Returns the bounds of the client port's buffers.
    ClientPortOptions client_port() const;
    // These three methods return limits of `raftbus etcd`, which only memory bounds: the gateway's
    // watch_bytes_max, the number of connections, and the number of calls on one connection.
    std::uint64_t member_watch_bytes() const;
    std::uint64_t member_connections() const;
    std::uint32_t member_streams() const;

    // Sizes the settings' consumers. Options that the user has set keep their values.
    void apply(NodeSettings& settings, const Options& options, const HostMemory& host) const;

private:
    std::uint64_t between(std::uint64_t least, std::uint64_t full) const;
    std::uint64_t share(std::uint64_t full, std::uint64_t full_from) const;

    const std::uint64_t bytes_;
};

}  // namespace raftbus::node
