// SPDX-License-Identifier: MPL-2.0
// url: the addresses in etcd's flags and in its member list, such as https://10.0.0.1:2380
// or unix:///run/etcd.sock.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/endpoint.hpp"

namespace raftbus::etcd {

struct Url {
    bool tls = false;
    // A Unix socket has an address only if its name has the form HOST:PORT, as that of a peer must.
    Endpoint address;
    std::string path = {};  // The file of a Unix socket; empty for TCP.

    bool is_unix() const { return !path.empty(); }
    // Returns false if the URL has a wildcard host or port 0.
    bool is_reachable() const { return address.port != 0 && address.kind != HostKind::any; }
    // Returns the URL without its scheme.
    std::string location() const;
    std::string text() const;
    // Returns the endpoint that stands for this peer URL in the cluster's configuration.
    std::string peer_endpoint() const;
    bool operator==(const Url&) const = default;
};

// The schemes that a member uses for its peers.
struct PeerSchemes {
    bool has_certificate = false;  // The member can connect with TLS.
    bool tls_only = false;         // All of its peer listeners have TLS.
    bool unix_only = false;        // All of its peer listeners are Unix sockets.

    // Returns the URL of a member of which only the endpoint is known.
    Url url_at(const Endpoint& endpoint) const;
};

enum class UrlUse : std::uint8_t {
    connect,    // A peer URL with a port and a specific host.
    advertise,  // A peer URL whose host may be a wildcard, and whose port may be 0.
    publish,    // In addition, a Unix socket may have any path.
    listen,     // In addition, the host may be missing. Port 0 selects a free port.
};

// Parses a list with commas, and sorts it like etcd. The result is not empty, and the error names
// the faulty URL.
Result<std::vector<Url>> parse_urls(std::string_view list, UrlUse use);
// Returns the list with commas.
std::string list_of(const std::vector<Url>& urls);

}  // namespace raftbus::etcd
