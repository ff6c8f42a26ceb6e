// SPDX-License-Identifier: MPL-2.0
// tunnels: how links reach their peers if something outside the bus carries the bytes, such as TLS.
#pragma once

#include <memory>
#include <string>

#include "messages/result.hpp"
#include "messages/types.hpp"

namespace raftbus {

// A local endpoint whose connections lead to one address of one peer, until it is destroyed.
class PeerTunnel {
public:
    virtual ~PeerTunnel() = default;
    // Returns the ZeroMQ endpoint to connect to.
    virtual std::string endpoint() const = 0;
    // Returns why the last connection did not reach the peer; empty if it did.
    virtual std::string trouble() const = 0;
};

class PeerTunnels {
public:
    // `address` is tcp://ADDRESS:PORT with a numeric address. The peer must prove that it is
    // `host`. The method does not block, and any thread may call it.
    virtual Result<std::unique_ptr<PeerTunnel>> open(NodeId peer, const std::string& host,
                                                     const std::string& address) = 0;

protected:
    ~PeerTunnels() = default;
};

}  // namespace raftbus
