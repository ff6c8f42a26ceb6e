// SPDX-License-Identifier: MPL-2.0
// leased_sessions: keeps a session that is also a lease alive exactly as long as the lease.
//
// A lease must not end early, because its holder may rely on a lock. So when its session is evicted
// from memory, the lease keeps the session's highest number, and the next write opens the session
// again. Only the remembered outcomes are lost.
// Must not know: commands.
#pragma once

#include <cstdint>
#include <optional>

#include "storage/kv/metadata/parts.hpp"

namespace raftbus {

// Lets the leases of these sessions, which were just removed, stand in for them.
inline void keep_leased_sessions(const Sessions::Ended& ended, KvParts& parts) {
    if (parts.old.sessions_ignore_leases) return;
    for (const Sessions::Last& session : ended)
        if (parts.leases.alive(session.id, parts.progress.clock))
            parts.leases.set_evicted(session.id, session.newest);
}

// Returns the live lease of an evicted session, or null.
inline const Leases::Lease* lease_of_evicted(std::uint64_t session, const KvParts& parts) {
    const Leases::Lease* lease = parts.leases.alive(session, parts.progress.clock);
    return lease && lease->evicted_at_seq ? lease : nullptr;
}

// Opens an evicted session again for the command at `index`. Returns the sessions that were dropped
// for it, or nullopt if the session has no live lease.
inline std::optional<Sessions::Ended> reopen_session(std::uint64_t session, std::uint64_t index,
                                                     KvParts& parts) {
    const Leases::Lease* lease = lease_of_evicted(session, parts);
    if (!lease) return std::nullopt;
    Sessions::Ended ended =
        parts.sessions.open(session, index, std::chrono::milliseconds(kSessionLifeMs),
                            parts.progress.clock, lease->owner, *lease->evicted_at_seq);
    parts.leases.set_evicted(session, std::nullopt);
    return ended;
}

// Ends all sessions, and with them their leases.
inline void end_all_sessions(KvParts& parts) {
    if (!parts.old.sessions_ignore_leases)
        for (const std::uint64_t id : parts.leases.ids())
            if (parts.sessions.owner(id) || lease_of_evicted(id, parts))
                parts.leases.end(id, parts.progress.clock);
    parts.sessions.clear();
}

}  // namespace raftbus
