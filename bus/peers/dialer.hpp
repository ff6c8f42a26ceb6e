// SPDX-License-Identifier: MPL-2.0
// dialer: the interface through which a program decides how its node reaches the peers. A peer may
// have several endpoints, and a relay outside the bus may carry the bytes, for example in TLS.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/endpoint.hpp"
#include "messages/raft/membership.hpp"

namespace raftbus {

class RelayLanes;

// A way to one address of one peer, until it is destroyed.
class PeerTunnel {
public:
    virtual ~PeerTunnel() = default;
    // Returns the ZeroMQ endpoint to connect to, or the empty string if the tunnel has a number.
    virtual std::string endpoint() const = 0;
    // Returns the number of the link on the RelayLanes, or 0 if the tunnel has an endpoint.
    virtual std::uint64_t relayed_link() const { return 0; }
    // Returns why the last connection did not reach the peer; empty if it did.
    virtual std::string trouble() const = 0;
};

// What carries the bytes to an endpoint. The default is plain TCP.
struct PeerTransport {
    bool tls = false;
    bool unix_socket = false;  // HOST:PORT is the name of a socket in the working directory.
    bool operator==(const PeerTransport&) const = default;
};

// One way to connect to a peer.
struct PeerRoute {
    std::string host;  // With TLS, the peer must prove that it is this host.
    Endpoint address;  // For TCP, it is a numeric address of that host.
    PeerTransport transport;

    std::string socket_name() const { return host + ":" + std::to_string(address.port); }
};

// No method blocks, and any thread may call them.
class PeerDialer {
public:
    // Returns the endpoints of the peer's URLs.
    virtual std::vector<Endpoint> endpoints_of(const Member& peer) const = 0;
    // Returns the transports to try in turn at one endpoint of the peer. The list is not empty.
    virtual std::vector<PeerTransport> transports_to(const Member& peer, const std::string& host,
                                                     std::uint16_t port) const = 0;
    // Returns null for plain TCP, which needs no tunnel. `peer` is 0 for an inquiry, whose
    // tunnel always has an endpoint.
    virtual Result<std::unique_ptr<PeerTunnel>> open(NodeId peer, const PeerRoute& route) = 0;
    // Returns the lanes to the relay, or null if no tunnel needs one. The result never changes.
    virtual RelayLanes* lanes() = 0;

protected:
    ~PeerDialer() = default;
};

}  // namespace raftbus
