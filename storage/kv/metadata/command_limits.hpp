// SPDX-License-Identifier: MPL-2.0
// command_limits: bounds on what commands may cause. They decide outcomes, so they are the same on
// all nodes, whatever the nodes are started with. Tests and the simulator use smaller ones.
#pragma once

#include <cstdint>

namespace raftbus {

struct CommandLimits {
    std::uint64_t leases_max = 1'000'000;
    std::uint64_t quotas_max = 64;  // every write looks through all quotas

    // Before one batch, at most this many leases and keys of leases expire in one piece. A lease
    // with more keys loses them in portions, until the rest is that small.
    std::uint64_t lease_expiry_max = 2'000;
    // The size of such a portion. Clients wait for a batch of commands, so it gets a smaller one.
    std::uint64_t portion_before_commands = 100;
    std::uint64_t portion_otherwise = 1'000;

    // These two hold for each transaction.
    // Bytes of the values that its steps write. An APPEND counts the whole resulting value.
    std::uint64_t written_bytes_max = 1 << 30;
    // Keys that its conditions on prefixes and its COUNTs visit, besides its largest range.
    std::uint64_t walked_keys_max = 1'000'000;
};

}  // namespace raftbus
