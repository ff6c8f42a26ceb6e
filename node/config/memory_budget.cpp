// SPDX-License-Identifier: MPL-2.0
#include "node/config/memory_budget.hpp"

#include <algorithm>

#include "node/config/table.hpp"

namespace raftbus::node {
namespace {

constexpr std::uint64_t kMiB = 1 << 20, kGiB = 1 << 30;

constexpr std::uint64_t kConnectionBytes = 85 << 10;  // libzmq allocates about this much.

// The first gibibyte of a budget has room for only half as many connections as each further one.
std::uint64_t connections_within(std::uint64_t bytes) {
    return (bytes - std::min(bytes, kGiB) / 2) / (512 << 10);
}

}  // namespace

// The other half of the machine is for the page cache and for other programs. A limit on the
// process is meant for this node alone.
std::uint64_t MemoryBudget::default_bytes(const HostMemory& host) {
    return std::max(kBytesMin, std::min(host.limit, std::max(host.machine / 2, kGiB)));
}

// Returns `least` for a budget of up to 1 GiB, and `full` for 4 GiB or more. Leases and sessions
// may need half of the first gibibyte, so the result grows only beyond it.
std::uint64_t MemoryBudget::between(std::uint64_t least, std::uint64_t full) const {
    const std::uint64_t beyond_mib = (std::clamp(bytes_, kGiB, 4 * kGiB) - kGiB) / kMiB;
    return least + (full - least) * beyond_mib / (3 * kGiB / kMiB);
}

// Returns `full` for a budget of at least `full_from`, and a proportional part for a smaller one.
std::uint64_t MemoryBudget::share(std::uint64_t full, std::uint64_t full_from) const {
    return full * (std::min(bytes_, full_from) / kMiB) / (full_from / kMiB);
}

ClientPortOptions MemoryBudget::client_port() const {
    ClientPortOptions port;
    // One address gets half of this memory, which must hold a frame of the maximum size.
    port.partial_bytes_max = between(36 * kMiB, port.partial_bytes_max);
    for (std::uint64_t* bound :
         {&port.queued_bytes_max, &port.stream_bytes_max, &port.short_bytes_max})
        *bound = buffer_bytes(*bound);
    return port;
}

// A watch with a short key counts as about 600 bytes, and takes four times that in the gateway, the
// state machine and the port together. Such watches may therefore take a quarter of the budget.
std::uint64_t MemoryBudget::member_watch_bytes() const {
    return bytes_ / 16;
}

// Connections may take half of the budget.
std::uint64_t MemoryBudget::member_connections() const {
    constexpr std::uint64_t kTlsConnectionBytes = 48 << 10;
    return bytes_ / 2 / kTlsConnectionBytes;
}

// The calls of one connection may take as much as the port's budget.
std::uint32_t MemoryBudget::member_streams() const {
    constexpr std::uint64_t kStreamBytes = 4 << 10;
    return std::min<std::uint64_t>(bytes_ / 4 / kStreamBytes, INT32_MAX);
}

void MemoryBudget::apply(NodeSettings& settings, const Options& options,
                         const HostMemory& host) const {
    const auto set_default = [&](node_config::Name name, std::uint64_t& option,
                                 std::uint64_t value) {
        if (!options.given(name.text)) option = value;
    };
    const auto table = [&](node_config::Name name, std::uint64_t& option, std::uint64_t full_from) {
        set_default(name, option, share(option, full_from));
    };
    // A flush holds the frozen changes beside the new ones.
    std::uint64_t& flush_bytes = settings.state.flush_bytes;
    set_default("flush-bytes", flush_bytes, between(flush_bytes / 2, flush_bytes));
    table("value-cache-bytes", settings.state.values.cache_bytes, 2 * kGiB);
    settings.state.values.cache_grows = !options.given(node_config::Name("value-cache-bytes").text);
    // The index takes its memory from the caches, and only as it grows.
    set_default("value-index-bytes", settings.state.values.index_bytes_max, bytes_ / 4);
    table("recording-bytes", settings.recording_bytes, 4 * kGiB);
    // The block cache keeps the rest for scans.
    settings.state.record_cache_bytes = state_bytes() - std::max(state_bytes() / 8, 16 * kMiB);
    // A lone sort gets two thirds of this memory, and holds it only during a snapshot.
    settings.state.sort_bytes = bytes_ / 16 * 3;
    std::uint64_t& tail_bytes = settings.raft.tail_bytes_max;
    tail_bytes = between(tail_bytes / 2, tail_bytes);
    // Nothing is flushed during a long deletion, whose duration grows with the data.
    settings.state.deletions.overtaking_bytes_max += (bytes_ - std::min(bytes_, kGiB)) / 8;
    OutcomeNoteLimits& notes = settings.state.outcome_notes;
    for (std::uint64_t* bound : {&notes.bytes_max, &notes.appended_bytes_max})
        *bound = between(*bound / 4, *bound);

    GatewayOptions& gateway = settings.gateway;
    set_default("requests-bytes-max", gateway.bytes_max, buffer_bytes(gateway.bytes_max));
    // Replies that cannot wait may fill four times this limit (unread_replies.hpp).
    set_default("unread-bytes-max", gateway.unread_bytes_max,
                between(gateway.unread_bytes_max / 16, gateway.unread_bytes_max));
    gateway.streams.bytes_max = buffer_bytes(gateway.streams.bytes_max);
    gateway.watch_bytes_max = buffer_bytes(gateway.watch_bytes_max);

    // A refused client cannot work at all, and the other shares are rarely full at the same time.
    // Without a stated budget, connections may therefore take half of the usable memory.
    const std::uint64_t connections = options.given(node_config::Name("memory").text)
                                          ? connections_within(bytes_)
                                          : std::max(bytes_, host.limit) / 2 / kConnectionBytes;
    set_default("connections-max", settings.connections_max,
                std::min(settings.connections_max, connections));
}

}  // namespace raftbus::node
