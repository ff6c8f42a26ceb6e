// SPDX-License-Identifier: MPL-2.0
// leases: times to live that many keys share (Gray and Cheriton 1989; docs/reference/protocol.md,
// "LEASE").
//
// Owns: the leases, which keys go with each, and what has changed since the last flush. All of it
// is replicated state, in memory: only commands and the log's time change it. So a lease is exact
// across a change of leader, and does not age while there is none. Must not know: values.
#pragma once

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include <algorithm>
#include <deque>
#include <functional>
#include <memory>
#include <optional>

#include "base/types.hpp"
#include "storage/kv/key_hash.hpp"
#include "storage/kv/metadata/lease_keys.hpp"

namespace raftbus {

class KvTable;

// A renewal in the log lasts this much longer than the lease's time, so that those which follow it
// closely need no entry of their own (actors/gateway/renewals.hpp).
constexpr Duration renewal_slack(std::uint64_t ttl_ms) {
    return Duration(std::min<std::uint64_t>(ttl_ms, 8'000) * 1'000 / 8);
}

class Leases {
public:
    struct Lease {
        std::uint64_t ttl_ms = 0;
        WallTime expires_at;
        std::uint32_t owner = 0;  // the place in the keyring of the name that asked for it, or 0
        // The position of the lease's last change among the changes for the next flush. The value
        // is stale if that position holds no change of this lease.
        std::uint32_t change = UINT32_MAX;
        // Set while the lease's session is evicted from memory: the highest number that the session
        // had executed. The session's next write opens it again.
        std::optional<std::uint64_t> evicted_at_seq = {};
        LeaseKeys keys = {};
        // `name`: a place in the keyring; 0: one that may use all leases.
        bool usable_by(std::uint32_t name) const {
            return name == 0 || name == owner || (name == kAnyAccount && owner == 0);
        }
    };
    // Users with passwords own no leases. Like etcd's users, they share those without an owner.
    static constexpr std::uint32_t kAnyAccount = UINT32_MAX;

    // No lease has the id (CHECKed).
    void grant(std::uint64_t id, std::uint64_t ttl_ms, WallTime clock, std::uint32_t owner);
    // It is alive (CHECKed).
    void renew(std::uint64_t id, WallTime clock);
    // Makes a lease that exists (CHECKed) expire now, unless it has expired already.
    void end(std::uint64_t id, WallTime clock);
    // Sets Lease::evicted_at_seq of a lease that exists (CHECKed).
    void set_evicted(std::uint64_t id, std::optional<std::uint64_t> seq);
    // It exists (CHECKed).
    void set_times(std::uint64_t id, std::uint64_t ttl_ms, WallTime expires_at);
    // It has no keys left (CHECKed).
    void remove(std::uint64_t id);
    // The key goes with that lease from now on; 0: with none.
    void bind(std::string_view key, std::uint64_t id) {
        if (id != 0 || bound_ > 0) rebind(key, id);
    }

    // Null if there is none. Valid until the next change.
    const Lease* find(std::uint64_t id) const;
    // The same; but a lease whose time is over is no longer alive, even while its keys still go.
    const Lease* alive(std::uint64_t id, WallTime clock) const;
    // The lease that the key goes with; 0: none.
    std::uint64_t of(std::string_view key) const;
    // These keys will be asked for next. The call only makes them faster to find.
    void expect(std::span<const std::string_view> keys) const { keys_.expect(keys); }
    // When a lease ends, and its id.
    using Deadline = std::pair<WallTime, std::uint64_t>;
    // The first deadline after the given one.
    std::optional<Deadline> next(const Deadline& after = {}) const;
    // The number of leases of that owner.
    std::uint64_t owned_by(std::uint32_t owner) const;
    // The number of changes that the next flush has to write.
    std::size_t changed() const { return changed_.leases.size() + changed_.keys.size(); }
    const absl::btree_set<std::uint64_t>& ids() const { return ids_; }
    std::uint64_t notes() const { return ids_.size() + bound_; }
    // Returns the approximate memory of the leases and their keys, without the unflushed changes.
    std::uint64_t memory_bytes() const;

    // Returns work for another thread that notes what has changed since the last call: 'u' and the
    // id (8 bytes, big-endian), with the lease; 'w' and a key, with the id; or their deletions.
    std::function<void(KvTable&)> freeze();
    // Loads one such note, the leases first. False if it cannot be read.
    bool load(std::string_view name, std::string_view content);
    // Returns the lease in the content of a 'u' note, or nullopt if it cannot be read.
    static std::optional<Lease> decode(std::string_view content);
    static constexpr char kSpace = 'u', kKeySpace = 'w';

private:
    struct Bound {
        OwnedKey key;
        std::uint64_t lease = 0;
        std::uint64_t change = 0;  // The number of its last KeyChange, counted from 1; 0: none.
    };
    // By hash, not in a tree: a renewal then waits for memory twice, not eight times.
    struct Held {
        struct Id {
            std::uint64_t id = 0;
            std::string_view view() const {
                return {reinterpret_cast<const char*>(&id), sizeof id};
            }
        } key;
        Lease lease;
    };
    static_assert(sizeof(Held) <= 56, "a lease fits into a heap block of 64 bytes");
    struct Change {
        std::uint64_t id = 0, ttl_ms = 0;
        WallTime expires_at;
        std::uint32_t owner = 0;
        bool removed = false;
        std::optional<std::uint64_t> evicted_at_seq = {};
    };
    struct KeyChange {
        std::string key;
        std::uint64_t lease = 0;  // 0: the key no longer has a lease.
    };
    struct Changes {
        std::deque<Change> leases;   // oldest first
        std::deque<KeyChange> keys;  // A later change of a key overrides an earlier one.
    };

    Held* held(std::uint64_t id) const { return by_id_.find(Held::Id{id}.view()); }
    Held& add(std::uint64_t id, Lease lease);
    void reschedule(Held& held, WallTime expires_at);
    void rebind(std::string_view key, std::uint64_t id);
    Bound& attach(std::string_view key, std::uint64_t id);
    Change& note(Held& held);

    KeyHash<std::unique_ptr<Held>> by_id_;
    absl::btree_set<std::uint64_t> ids_;
    absl::btree_set<Deadline> due_;
    absl::btree_map<std::uint32_t, std::uint64_t> owned_;  // numbers of leases, by owner
    KeyHash<std::unique_ptr<Bound>> keys_;
    std::uint64_t bound_ = 0;      // how many
    std::uint64_t key_bytes_ = 0;  // The total length of those keys.
    Changes changed_;
    std::uint64_t frozen_key_changes_ = 0;  // The number of KeyChanges before those in changed_.
};

}  // namespace raftbus
