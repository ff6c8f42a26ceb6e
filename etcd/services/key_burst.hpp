// SPDX-License-Identifier: MPL-2.0
// key_burst: reads many single keys at one revision, in one trip to the store.
//
// A burst only saves trips. It may leave out any key, for instance one that a limit has refused or
// that was read at a later revision, and the caller then reads that key by itself.
#pragma once

#include <absl/container/flat_hash_map.h>

#include "etcd/translator/exchange.hpp"

namespace raftbus::etcd {

// The keys that a burst has read, all at one revision.
struct BurstResult {
    struct Read {
        std::optional<KeyView> key;  // It is nullopt if the key was absent.
        std::int64_t at = 0;         // The revision at which the store has read the key.
        SharedBytes reply;           // The key's value is a view into these bytes.
    };

    std::int64_t revision = 0;
    absl::flat_hash_map<std::string_view, Read> reads;  // The order of the keys must not be used.
    Charge memory;
};

// A burst has at most this many keys.
inline constexpr std::size_t kBurstKeysMax = 128;

// Returns false if too many bursts are under way. Otherwise the function reads the keys, whose
// bytes must outlive the result. With revision 0 the burst chooses the revision, and the exchange
// finishes with an error if the first key cannot be read.
bool read_burst(Exchange& exchange, std::span<const std::string_view> keys, std::int64_t revision,
                bool serializable, std::function<void(BurstResult)> then);

}  // namespace raftbus::etcd
