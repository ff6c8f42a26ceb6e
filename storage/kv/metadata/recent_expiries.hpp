// SPDX-License-Identifier: MPL-2.0
// recent_expiries: the last keys that have expired, with their causes, until the trace takes them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.hpp"
#include "storage/kv/metadata/leases.hpp"

namespace raftbus {

// A ring of the newest kKept expiries, so a mass expiry needs no more memory than a small one. It
// is not replicated and not stored, and no command depends on it.
class RecentExpiries {
public:
    static constexpr std::uint64_t kKept = 128;

    struct Cause {
        std::uint64_t written = 0;       // For a key with a TTL: the revision of its last write.
        std::uint64_t lease = 0;         // For a key with a lease: the lease's id and its TTL.
        std::uint64_t lease_ttl_ms = 0;  // It is 0 if a restore or recovery has ended the lease.
    };
    struct Expiry {
        std::string key;
        std::uint64_t revision = 0;
        Cause cause;
    };

    void add(std::string_view key, std::uint64_t revision, const Cause& cause) {
        if (ring_.size() < kKept) ring_.emplace_back();
        Expiry& expiry = ring_[end_++ % kKept];
        expiry.key = key;
        expiry.revision = revision;
        expiry.cause = cause;
    }

    // A new incarnation has ended the leases of all sessions at this time.
    void sessions_ended(WallTime clock) { sessions_ended_ = clock; }
    Cause cause_of(std::uint64_t id, const Leases::Lease& lease) const {
        return {.lease = id,
                .lease_ttl_ms = lease.expires_at == sessions_ended_ ? 0 : lease.ttl_ms};
    }

    // Expiries are numbered from 0. The ring has those from first() to before end().
    std::uint64_t first() const { return end_ - ring_.size(); }
    std::uint64_t end() const { return end_; }
    const Expiry& at(std::uint64_t number) const {
        CHECK(number >= first() && number < end_);
        return ring_[number % kKept];
    }

private:
    std::vector<Expiry> ring_;
    std::uint64_t end_ = 0;
    WallTime sessions_ended_;
};

}  // namespace raftbus
