// SPDX-License-Identifier: MPL-2.0
// lock_keys: recognizes the keys of locks by their names (docs/clients/coordination.md).
#pragma once

#include <string_view>

namespace raftbus::client {

inline constexpr std::string_view kLockPrefix = "lock/";

// Returns the lock for which a client waits if it watches this key, or an empty text. That is the
// key itself below kLockPrefix. A contender for a lock of etcd watches its predecessor's key,
// NAME/LEASE, and the result is then "NAME/".
constexpr std::string_view lock_behind(std::string_view key) {
    constexpr std::size_t kLeaseDigitsMin = 11, kLeaseDigitsMax = 16;
    if (key.starts_with(kLockPrefix)) return key;
    const std::size_t slash = key.find_last_not_of("0123456789abcdef");
    if (slash == std::string_view::npos || key[slash] != '/') return {};
    const std::size_t digits = key.size() - slash - 1;
    if (digits < kLeaseDigitsMin || digits > kLeaseDigitsMax) return {};
    return key.substr(0, slash + 1);
}

}  // namespace raftbus::client
