// SPDX-License-Identifier: MPL-2.0
// key_writes: the transactions in which a restore, an import and a mirror write their keys.
//
// Owns: their encoding, and the size at which a transaction is sent. Must not know: where the keys
// come from, and when they are sent.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "messages/protocol/request_encoding.hpp"

namespace raftbus::cli::moving {

// Every node takes a transaction of 128 parts; one is the claim, and one a note (notes.hpp).
inline constexpr std::size_t kStepsMax = 126;

// A step of a transaction that is being collected.
struct KeyWrite {
    std::string key;
    std::optional<std::string> value = {};  // Without a value, the key is deleted.
    std::uint64_t ttl_ms = 0;               // 0: none
    std::uint64_t lease = 0;                // 0: none

    std::size_t bytes() const { return key.size() + (value ? value->size() : 0); }
    // The key must have a value. The result points into this object.
    client::Set as_set() const;
};
using KeyWrites = std::vector<KeyWrite>;

NativeRequest txn_of(const KeyWrites& steps,
                     const std::optional<client::TxnCondition>& condition = {});

// Collects the steps of one transaction. Invariant: no step is added to a full batch.
class KeyBatch {
public:
    // A batch is full once its keys and values have this size, or with kStepsMax steps.
    static constexpr std::size_t kFullBytes = 256 << 10;

    void add(KeyWrite step);
    // Returns the steps, and leaves the batch empty.
    KeyWrites take();

    std::size_t size() const { return steps_.size(); }
    bool empty() const { return steps_.empty(); }
    bool full() const { return steps_.size() == kStepsMax || bytes_ >= kFullBytes; }

private:
    KeyWrites steps_;
    std::size_t bytes_ = 0;
};

}  // namespace raftbus::cli::moving
