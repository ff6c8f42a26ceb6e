// SPDX-License-Identifier: MPL-2.0
// lease_expiry: chooses which leases and keys of leases expire before one batch.
//
// A lease expires in one piece if it is small enough. A larger one loses a portion of its keys with
// each batch. Small leases do not wait for large ones.
//
// Owns: that choice, which depends only on the state and not on the turns. Must not know: how keys
// are deleted.
#pragma once

#include <cstdint>

#include "storage/kv/metadata/parts.hpp"

namespace raftbus {

class LeaseExpiry {
public:
    // `portion`: the number of keys that a large lease may lose. `parts` must outlive this object.
    LeaseExpiry(const KvParts& parts, std::uint64_t portion) : parts_(parts), portion_(portion) {}

    // Returns the lease that loses its first key next, or that ends if it has no key; 0 if nothing
    // more expires. The caller does that and calls done(), or asks again in a later turn.
    std::uint64_t next() {
        return parts_.old.expires_leases_in_order ? next_due() : next_small_first();
    }
    void done(bool lease_ended) {
        ++gone_;
        lease_ended_ = lease_ended_ || lease_ended;
    }

private:
    std::uint64_t due_after(const Leases::Deadline& after) const {
        const auto next = parts_.leases.next(after);
        return next && next->first <= parts_.progress.clock ? next->second : 0;
    }
    std::uint64_t keys_of(std::uint64_t id) const { return parts_.leases.find(id)->keys.size(); }
    bool fits(std::uint64_t id) const {
        return gone_ + keys_of(id) <= parts_.limits.lease_expiry_max;
    }

    std::uint64_t next_due() const {
        const std::uint64_t id = due_after({});
        return id && (fits(id) || (!lease_ended_ && gone_ < portion_)) ? id : 0;
    }

    std::uint64_t next_small_first() {
        while (!small_ones_done_) {
            const std::uint64_t id = due_after(skipped_);
            if (id && fits(id)) return id;
            if (id && keys_of(id) > parts_.limits.lease_expiry_max) {
                skipped_ = {parts_.leases.find(id)->expires_at, id};
                if (!large_) large_ = id;
            } else {
                small_ones_done_ = true;
                gone_ = 0;
            }
        }
        return large_ && gone_ < portion_ && keys_of(large_) > 0 ? large_ : 0;
    }

    const KvParts& parts_;
    const std::uint64_t portion_;
    std::uint64_t gone_ = 0;  // leases and keys so far; after the small leases, keys of `large_`
    bool lease_ended_ = false;
    bool small_ones_done_ = false;
    Leases::Deadline skipped_;  // of the last large lease that was passed over
    std::uint64_t large_ = 0;   // the first such lease
};

}  // namespace raftbus
