// SPDX-License-Identifier: MPL-2.0
// memory_budget: shrinks a node's buffers for clients when the node has little memory.
//
// Owns: which bounds shrink, and by how much. Must not know: what happens at a bound.
#pragma once

#include "node/options.hpp"
#include "os/memory_limit.hpp"

namespace raftbus::cli {

// The default bounds suit 4 GiB of memory. They shrink in proportion, down to an eighth.
inline std::uint64_t fitted_to_memory(std::uint64_t bytes) {
    constexpr std::uint64_t kFullMiB = 4 << 10;
    static const std::uint64_t kMiB = std::clamp(memory_limit() >> 20, kFullMiB / 8, kFullMiB);
    return bytes / kFullMiB * kMiB;
}

// Options that the user has set stay as they are.
inline NodeSettings fitted_to_memory(NodeSettings settings, const Options& options) {
    GatewayOptions& gateway = settings.gateway;
    if (!options.given("requests-bytes-max"))
        gateway.bytes_max = fitted_to_memory(gateway.bytes_max);
    if (!options.given("unread-bytes-max"))
        gateway.unread_bytes_max = fitted_to_memory(gateway.unread_bytes_max);
    constexpr std::uint64_t kMemoryPerConnection = 256 << 10;  // libzmq allocates a third of that
    if (!options.given("connections-max"))
        settings.connections_max =
            std::min(settings.connections_max, memory_limit() / kMemoryPerConnection);
    gateway.streams.bytes_max = fitted_to_memory(gateway.streams.bytes_max);
    gateway.watch_bytes_max = fitted_to_memory(gateway.watch_bytes_max);
    return settings;
}

inline void fit_to_memory(ClientPortOptions& port) {
    port.partial_bytes_max = memory_limit() / 8;
    port.queued_bytes_max = fitted_to_memory(port.queued_bytes_max);
    port.stream_bytes_max = fitted_to_memory(port.stream_bytes_max);
    port.short_bytes_max = fitted_to_memory(port.short_bytes_max);
}

}  // namespace raftbus::cli
