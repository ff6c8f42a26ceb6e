// SPDX-License-Identifier: MPL-2.0
// previous_keys: whether the keys that rotations have replaced are still in use.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "clients/cpp/blocking/client.hpp"

namespace raftbus::cli::keys {

// Combines what each node has seen. It has exactly the users whose grace period lasts.
class PreviousKeys {
public:
    // `keyring` is a reply to KEYS. The nodes are asked only if it has such a user.
    PreviousKeys(blocking::Client& client, const Value& keyring);

    bool empty() const { return idle_ms_.empty(); }
    // These two methods take an entry of the keyring, and ignore one without a grace period.
    Value cell_of(const Value& entry) const;
    void add_use_to(Value& entry) const;

private:
    // For each user, the time since the last request with the old key, if a node has seen one.
    std::map<std::string, std::optional<std::uint64_t>, std::less<>> idle_ms_;
    bool complete_ = true;  // Every member has reported its uses.
};

}  // namespace raftbus::cli::keys
