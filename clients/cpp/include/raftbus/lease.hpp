// SPDX-License-Identifier: MPL-2.0
// lease: a lease that is kept alive. Client::lease() makes one.
//
// Owns: the lease, which the client's thread renews. Must not know: its keys.
#pragma once

#include <memory>

#include "raftbus/call.hpp"
#include "raftbus/txn.hpp"

namespace raftbus {
inline namespace v1 {

namespace detail {
struct LeaseState;
}

// Keys that are written with WriteOptions::lease end with it. Threads may share a Lease; one that
// was moved from can only be destroyed.
class RAFTBUS_EXPORT Lease {
public:
    explicit Lease(std::shared_ptr<detail::LeaseState> state);
    Lease(Lease&&) noexcept = default;
    Lease& operator=(Lease&& other) noexcept;
    // Revokes the lease, and waits for that unless this is a client's thread.
    ~Lease();

    LeaseId id() const;
    // Whether the last renewal still lasts.
    bool alive() const;
    // The condition for a transaction that the lease is still alive.
    When guard() const { return When::alive(id()); }

    // Ends with Code::lease_expired as soon as its keys may be gone, or with success at revoke().
    Call<Nothing> ended() const;
    // Ends it and its keys. Code::lease_expired: it was lost before. If no node answers, it
    // expires.
    Call<Nothing> revoke() const;

private:
    std::shared_ptr<detail::LeaseState> state_;
};

}  // namespace v1
}  // namespace raftbus
