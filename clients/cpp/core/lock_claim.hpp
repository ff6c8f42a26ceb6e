// SPDX-License-Identifier: MPL-2.0
// lock_claim: the identity of one contender for a lock, and the request that ends its claim.
#pragma once

#include "clients/cpp/core/body.hpp"
#include "clients/cpp/core/lock_layout.hpp"

namespace raftbus::v1::detail {

struct LockClaim {
    static LockClaim draw(std::string_view name, LockMode mode);

    // Returns the value of the contender's keys in the queue.
    std::string queued_value() const { return mode.text() + " " + identity; }
    // The contender holds the lock as long as this key has this value.
    std::string held_key() const { return mode.is_exclusive() ? keys.lock : keys.holders() + id; }
    std::string held_value() const { return mode.is_exclusive() ? identity : queued_value(); }
    // Returns the request that gives the lock back, or else deletes `waiter_key` unless that is
    // empty. It may be executed twice. If the lock was not held, the request fails its condition or
    // is a transaction that does not succeed.
    Body release_request(std::string_view waiter_key = {}) const;
    // Returns the lock's key as it appears in messages.
    std::string name() const;

    LockKeys keys;
    LockMode mode;
    std::string id;        // A random number.
    std::string identity;  // The host, the process and `id`.
};

// Returns true for the reply to a release that is `ok`, although the lock was not held.
bool reports_no_release(const auto& reply) {
    return !reply[Field::succeeded].empty() && !reply[Field::succeeded].is_true();
}

}  // namespace raftbus::v1::detail
