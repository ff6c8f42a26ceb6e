// SPDX-License-Identifier: MPL-2.0
// key_ttl: the remaining time of a key, as GET reports it.
//
// Owns: its rounding and bounds. Transactions store the result, so it is part of the replicated
// state. Must not know: where the key is stored, which clock gives the time.
#pragma once

#include "storage/commands/changes.hpp"
#include "storage/kv/metadata/leases.hpp"

namespace raftbus {

// `expires_at` is the time in the key's record; 0 for an absent key. A key that is due but not yet
// deleted has 1 ms left. The slack of a renewal is not reported, because it is not promised.
inline KeyTtl key_ttl(std::string_view key, WallTime expires_at, const Leases& leases,
                      WallTime now) {
    const auto left_ms = [&](WallTime end) {
        return std::max<std::uint64_t>(1, ms_until(end, now));
    };
    const std::uint64_t id = leases.of(key);
    if (!id) return {expires_at ? left_ms(expires_at) : 0};
    const Leases::Lease& lease = *leases.find(id);
    return {std::min(left_ms(lease.expires_at), lease.ttl_ms), id};
}

}  // namespace raftbus
