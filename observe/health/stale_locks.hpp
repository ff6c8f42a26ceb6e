// SPDX-License-Identifier: MPL-2.0
// stale_locks: the locks whose holders have stopped renewing them.
#pragma once

#include <map>
#include <set>
#include <string_view>
#include <vector>

#include "base/value.hpp"
#include "clients/cpp/blocking/client.hpp"

namespace raftbus::observe {

struct Look;

// The last renewal of a lock that a node has noted. It points into a Look.
struct OverdueLock {
    const Value* write = nullptr;
    std::uint64_t revision = 0;
    Duration ttl{}, age{};
};

// Takes a key below lock/. Returns false for the key of a waiter in a queue.
bool is_key_of_holder(std::string_view key);

// Returns the locks whose renewal is overdue according to the nodes' tables of locks. A key that
// was never renewed is left out, because its writer may rely on the TTL alone.
std::vector<OverdueLock> overdue_locks(const Look& look);

// Compares overdue locks with the store, because the nodes' tables miss some writes, such as those
// of a transaction. It sends no request while no lock is overdue.
//
// Invariant: it remembers only the locks that were overdue in the last call.
class StaleLockCheck {
public:
    // Returns the revisions of the overdue writes that are still in the store, or have expired.
    // A lock that cannot be checked in time is omitted. Throws Failure only when interrupted.
    std::set<std::uint64_t> confirm(const blocking::Client& like, const Look& look,
                                    Duration patience);

private:
    // For each revision that the store no longer has: whether it is known to have expired.
    std::map<std::uint64_t, bool> has_expired_;
};

}  // namespace raftbus::observe
