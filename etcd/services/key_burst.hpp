// SPDX-License-Identifier: MPL-2.0
// key_burst: reads many single keys at one revision, with one native GET.
//
// A burst only saves trips. It may end before its last key, and may even have no key at all. The
// caller then reads the remaining keys in another way.
#pragma once

#include "etcd/translator/exchange.hpp"
#include "messages/protocol/protocol.hpp"

namespace raftbus::etcd {

struct BurstResult {
    std::int64_t revision = 0;
    // The first keys of the burst, in their order. An absent key has the revision 0.
    std::vector<KeyView> keys;
    SharedBytes reply;  // The keys are views into these bytes.
    Charge memory;
};

inline constexpr std::size_t kBurstKeysMax = client::kListItemsMax;

// With revision 0 the burst chooses the revision, and the exchange finishes with an error if the
// store cannot be read.
void read_burst(Exchange& exchange, std::span<const std::string_view> keys, std::int64_t revision,
                bool serializable, std::function<void(BurstResult)> then);

}  // namespace raftbus::etcd
