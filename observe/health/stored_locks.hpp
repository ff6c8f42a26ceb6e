// SPDX-License-Identifier: MPL-2.0
// stored_locks: the holders and waiters that the keys below "lock/" record.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "observe/health/look.hpp"

namespace raftbus::observe {

struct StoredContender {
    std::string key;
    std::uint64_t revision = 0;
    // These three come from the value, and are empty or zero if it lacks them.
    std::string mode, host;
    std::uint64_t pid = 0;
};

struct StoredLock {
    std::vector<StoredContender> holders;  // A marker is no holder.
    std::vector<StoredContender> waiters;  // They are in the order of the queue.
};

struct StoredLocks {
    // Returns true if the lock is free unless `by_key` has it.
    bool covers(const std::string& lock) const { return !unread || lock < *unread; }

    std::map<std::string, StoredLock> by_key;
    std::optional<std::string> unread = "";  // The keys from this one on were not read.
};

// Reads a bounded number of keys from the leader. It sends no request if the look shows that no key
// expires, or that the user may not read all keys. Throws Failure only when interrupted.
StoredLocks read_stored_locks(const blocking::Client& like, const Look& look, Duration patience);

}  // namespace raftbus::observe
