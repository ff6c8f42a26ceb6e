// SPDX-License-Identifier: MPL-2.0
// endpoints: addresses of nodes, as people write them and as ZeroMQ needs them. base/endpoint
// says which ones are valid.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/endpoint.hpp"
#include "base/result.hpp"

namespace raftbus {

inline constexpr std::uint16_t kClientPort = 7238;
inline constexpr std::string_view kDefaultEndpoints = "127.0.0.1:7238,7248,7258";

// A comma-separated list of host[:port] and :port, optionally after tcp:// or http://. A port alone
// belongs to the host before it. Returns "tcp://host:port" for each, without duplicates. An item
// may also be ipc://PATH, or a path with a slash to the data directory of `raftbus etcd`. The error
// names the item and the cause.
Result<std::vector<std::string>> parse_endpoints(std::string_view text);

// "tcp://10.0.0.7:7238" from "tcp://0.0.0.0:7238" and any endpoint at 10.0.0.7: replaces the
// address of all interfaces by the host of `seen_at`. For a Unix socket, it prefers the socket of
// that name beside `seen_at`, which leads to the same node even on another machine.
std::string reachable(std::string_view endpoint, std::string_view seen_at);

// What to try when nobody answers at the endpoints.
std::string advice_when_unreachable();

// Without "tcp://", for people.
std::string short_form(std::string_view endpoint);

// "ipc://PATH": a Unix socket that is a file, so that the file's permissions guard it.
bool is_ipc(std::string_view endpoint);

// True for a Unix socket, and for a TCP endpoint without a wildcard.
bool is_connectable(std::string_view endpoint);

// In the data directory of `raftbus etcd`: the directory of its Unix sockets. It contains a link to
// the node's client socket, and a link to a shorter path of the directory if its own is too long.
inline constexpr std::string_view kSocketDirectory = "sockets", kClientSocketLink = "client",
                                  kShortPathLink = "short-path";

// What to do if nodes and client disagree about keys.
inline constexpr const char* kAdviceAboutKeys =
    "pass this cluster's key file with --key-file or RAFTBUS_KEY (`none` for a cluster without "
    "authentication); an admin can create one with raftbus keys add";

}  // namespace raftbus
