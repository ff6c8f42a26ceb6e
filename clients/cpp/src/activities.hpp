// SPDX-License-Identifier: MPL-2.0
// activities: the beginning of a scan, a watch, a lease and a lock; each has a source of its name.
//
// These functions are safe in any thread. Must not know: how the activities work.
#pragma once

#include "clients/cpp/core/lock_layout.hpp"
#include "clients/cpp/src/engine.hpp"

namespace raftbus::v1::detail {

// T is KeyValue, Page, VersionedKey or VersionedPage. The scan ends after `limit` keys.
template <class T>
Stream<T> scan(const SharedEngine& engine, const KeyRange& keys, const ScanOptions& options,
               std::uint64_t limit = UINT64_MAX);

// T is Change or VersionedChange. `keys` has only the fields that select the keys.
template <class T>
Call<Stream<T>> watch(const SharedEngine& engine, const client::Watch& keys,
                      const WatchOptions& options);

Call<Lease> lease(const SharedEngine& engine, Milliseconds ttl);
Call<DeletedKeys> revoke_lease(const SharedEngine& engine, LeaseId lease, Timeout timeout);
Call<std::vector<std::string>> lease_keys(const SharedEngine& engine, LeaseId lease,
                                          const KeyRange& keys, Timeout timeout);

Call<Lock> lock(const SharedEngine& engine, std::string_view name, LockMode mode,
                const LockOptions& options);

}  // namespace raftbus::v1::detail
