// SPDX-License-Identifier: MPL-2.0
// held_lock: an exclusive lock: a key with a time to live, which the holder renews.
//
// Owns: the key of the lock while it is held, and how long it is certainly held. Must not know:
// what is done under the lock.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "os/clock.hpp"
#include "toolkit/client/client.hpp"

namespace raftbus::cli {

class HeldLock {
public:
    using Clock = BootClock;

    // Sends nothing yet.
    HeldLock(const std::string& name, std::chrono::microseconds ttl);

    const std::string& key() const { return key_; }

    // Tries once. Returns nullopt if the lock was acquired, else the revision of the holder's last
    // renewal. Throws Failure.
    std::optional<std::uint64_t> acquire(Client& client);
    // The fencing token: greater than that of every earlier holder.
    std::uint64_t token() const { return token_; }

    enum class Renewal { done, lost, not_answered };
    Renewal renew(Client& client);
    // The lock is held at least until then. Counted from before the last renewal was sent, so it is
    // early rather than late.
    Clock::time_point certain_until() const { return certain_until_; }
    // Tries to release the lock. False: it is left to expire.
    bool release(Client& client);

private:
    const std::string key_;
    const std::chrono::microseconds ttl_;
    const std::string holder_;  // the value: unlike any other holder's
    std::uint64_t token_ = 0;
    Clock::time_point certain_until_{};
};

}  // namespace raftbus::cli
