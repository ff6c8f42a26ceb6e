// SPDX-License-Identifier: MPL-2.0
// key_prefix: the range of keys that a prefix selects. Nodes and the client library both use it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace raftbus::client {

// Returns the smallest key above all that begin with `prefix`; nullopt if there is no such key.
inline std::optional<std::string> end_of_prefix(std::string_view prefix) {
    while (!prefix.empty() && prefix.back() == '\xff') prefix.remove_suffix(1);
    if (prefix.empty()) return std::nullopt;
    std::string end(prefix);
    end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
    return end;
}

}  // namespace raftbus::client
