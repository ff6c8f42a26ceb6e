// SPDX-License-Identifier: MPL-2.0
// listener: where a socket listens, and with which key.
//
// Owns: binding again, which is the one way to give a port another key, and ends its connections.
#pragma once

#include <vector>
#include <zmq.hpp>

#include "bus/peers/endpoint.hpp"
#include "messages/auth/curve.hpp"

namespace raftbus {

class Listener {
public:
    Listener(zmq::socket_t& socket, PortRole role) : socket_(socket), role_(role) {}

    // Listens on every address of the endpoint's host, and blocks while a name is resolved.
    // Without a secret key the port is plain, and then only `insecure` lets it leave loopback.
    Status bind(const std::string& endpoint, std::string secret, bool insecure);
    // The numeric endpoints as bound, the preferred one first.
    const std::vector<std::string>& endpoints() const { return endpoints_; }
    // The first of endpoints(); empty before bind().
    const std::string& endpoint() const;
    // Reasons why other machines may be unable to reach the port.
    const std::vector<std::string>& warnings() const { return warnings_; }

    // Stops listening, and ends the port's connections. Returns false if it was closed already.
    bool close();
    // libzmq closes the port a moment later: call resume() until it succeeds.
    void restart(std::string secret);
    Status resume();

private:
    zmq::socket_t& socket_;
    const PortRole role_;
    std::vector<std::string> endpoints_, warnings_;
    std::vector<std::string> closed_;  // those of endpoints_ that resume() has yet to bind
    std::string secret_;
};

}  // namespace raftbus
