// SPDX-License-Identifier: MPL-2.0
// lock: a lock that is held, as docs/clients/coordination.md describes it. Client::lock(),
// shared_lock() and semaphore() take one.
//
// Owns: the lock, which the client's thread renews. Must not know: what is done under it.
#pragma once

#include <memory>

#include "raftbus/call.hpp"
#include "raftbus/txn.hpp"

namespace raftbus {
inline namespace v1 {

namespace detail {
struct LockState;
}

// Losing a lock does not interrupt its holder. So protect writes to raftbus with guard(), and other
// writes with token(). Threads may share a Lock; one that was moved from can only be destroyed.
class RAFTBUS_EXPORT Lock {
public:
    explicit Lock(std::shared_ptr<detail::LockState> state);
    Lock(Lock&&) noexcept = default;
    Lock& operator=(Lock&& other) noexcept;
    // Releases the lock, and waits for that unless this is a client's thread.
    ~Lock();

    // The fencing token: a later holder has a greater one.
    Revision token() const;
    // Whether the last renewal still lasts.
    bool held() const;
    // The condition for a transaction that the lock is still held.
    When guard() const;

    // Ends with Code::lock_lost as soon as the lock may be another's, or with success at release().
    Call<Nothing> ended() const;
    // Gives the lock back. Code::lock_lost: it was lost before. If no node answers, it expires.
    Call<Nothing> release() const;

private:
    std::shared_ptr<detail::LockState> state_;
};

}  // namespace v1
}  // namespace raftbus
