// SPDX-License-Identifier: MPL-2.0
// endpoint: the one parser of addresses, "tcp://HOST:PORT". Every address that enters a node passes
// through it: options, configuration files, changes of the members, what other nodes say.
//
// Owns: which addresses are valid, no less strictly than libzmq, and what is wrong with the others.
// Pure. Must not know: sockets, name servers, whether anything answers at the address.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.hpp"

namespace raftbus {

enum class HostKind : std::uint8_t {
    ipv4,  // "10.0.0.4"
    ipv6,  // "[::1]", "[fe80::1%eth0]"
    name,  // "db1.example"; to bind, also an interface's name
    any    // "*", "0.0.0.0" or "[::]": all addresses of a machine; only to bind
};

struct Endpoint {
    std::string host;  // an IPv6 address keeps its brackets
    std::uint16_t port = 0;
    HostKind kind = HostKind::name;

    std::string text() const;  // "tcp://HOST:PORT"
    bool operator==(const Endpoint&) const = default;
};

// The kind of an endpoint's host. The error says why it is not a host, without repeating the text.
Result<HostKind> host_kind(std::string_view host);

// An address to bind or to connect to. At most 255 characters. The error names the text and the
// cause.
Result<Endpoint> parse_endpoint(std::string_view text);

// The same for an address that other nodes connect to: one that means all addresses is an error,
// too.
Result<Endpoint> parse_reachable(std::string_view text);

}  // namespace raftbus
