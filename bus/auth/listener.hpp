// SPDX-License-Identifier: MPL-2.0
// listener: where a socket listens, and with which key.
//
// Owns: binding again, which is the one way to give a port another key, and ends its connections.
#pragma once

#include <zmq.hpp>

#include "bus/peers/endpoint.hpp"
#include "os/curve.hpp"

namespace raftbus {

class Listener {
public:
    // `purpose`: "peers", for errors.
    Listener(zmq::socket_t& socket, std::string_view purpose)
        : socket_(socket), purpose_(purpose) {}

    // Without a secret key the port is plain, and then only `insecure` lets it leave loopback.
    Status bind(const std::string& endpoint, std::string secret, bool insecure) {
        secret_ = std::move(secret);
        listen_with(socket_, secret_);
        const auto bound = bind_endpoint(socket_, endpoint, purpose_, insecure || !secret_.empty());
        if (!bound) return bound.error();
        endpoint_ = *bound;
        bound_ = true;
        return Done{};
    }
    // As bound; empty before that.
    const std::string& endpoint() const { return endpoint_; }

    // libzmq closes the port a moment later: call resume() until it succeeds.
    void restart(std::string secret) {
        CHECK(!secret.empty(), "an encrypted port never becomes plain");
        secret_ = std::move(secret);
        if (std::exchange(bound_, false)) socket_.unbind(endpoint_);
    }
    Status resume() {
        if (bound_ || endpoint_.empty()) return Done{};
        return bind(endpoint_, secret_, false);
    }

private:
    zmq::socket_t& socket_;
    const std::string_view purpose_;
    std::string endpoint_, secret_;
    bool bound_ = false;
};

}  // namespace raftbus
