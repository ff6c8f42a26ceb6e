// SPDX-License-Identifier: MPL-2.0
// held_lock: the core's lock for a command, which turns the loop in its own thread.
#pragma once

#include <functional>

#include "base/types.hpp"
#include "clients/cpp/blocking/client.hpp"
#include "clients/cpp/core/lock_layout.hpp"

namespace raftbus::blocking {

// The lock is renewed only during keep(). Destroying the object does not release it.
class HeldLock {
public:
    // Sends nothing yet. Without `ttl`, the lock outlasts a failover of this cluster. `wait` limits
    // the wait for another holder; nullopt means no limit.
    HeldLock(Client& client, const std::string& name, LockMode mode, std::optional<Duration> ttl,
             std::optional<Duration> wait);
    ~HeldLock();

    // Returns false if the lock is unavailable until the wait is over. Calls `on_waiting` whenever
    // a wait begins. Throws Failure. Unless the result is true, see may_have_keys().
    bool acquire(const std::function<void()>& on_waiting);
    // Returns true if release() is needed, because the lock or a place in its queue may be taken.
    bool may_have_keys() const;
    // Returns why the lock was last found unavailable, as a predicate such as "is held by …". The
    // text can contain any bytes.
    std::string obstacle() const;
    // Handles renewals for at most that long, or until the descriptor is readable or a signal
    // comes.
    void keep(Duration at_most, int descriptor);
    enum class Release {
        done,
        not_held,  // The key was gone or had another holder.
        failed,    // The lock is left to expire.
    };
    // Ends the renewals, and tries to release the lock or to leave its queue.
    Release release();

    // Returns zero if no write has begun.
    Duration ttl() const;
    // The fencing token is greater than that of every earlier holder.
    std::uint64_t token() const;
    // The lock is held at least until then, unless it was removed.
    Moment certain_until() const;
    // True if the lock's key was deleted or replaced, or the cluster was restored or recovered.
    bool removed() const;

private:
    class Holding;
    const std::unique_ptr<Holding> holding_;
};

}  // namespace raftbus::blocking
