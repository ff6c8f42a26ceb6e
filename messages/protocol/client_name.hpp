// SPDX-License-Identifier: MPL-2.0
// client_name: how a client calls itself, for traces and `raftbus top`.
#pragma once

#include <cstdint>
#include <string_view>

namespace raftbus::client {

// A node cuts a longer name, because a name must not make a request fail.
inline constexpr std::size_t kProgramBytesMax = 64;

// Both fields are the client's own claims, so nothing but a display may depend on them.
struct ClientName {
    std::string_view program;  // Any bytes; empty if the client has given no name.
    std::uint64_t pid = 0;     // It is 0 if the client has not given its process ID.
};

}  // namespace raftbus::client
