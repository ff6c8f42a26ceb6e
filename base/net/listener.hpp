// SPDX-License-Identifier: MPL-2.0
// listener: the non-blocking sockets that listen on all addresses of one host name, or on one
// Unix socket.
#pragma once

#include <cstdint>
#include <vector>

#include "base/net/sockets.hpp"

namespace raftbus::net {

class Listener {
public:
    Listener() = default;
    Listener(Listener&&) = delete;
    ~Listener();

    // Call it once. Port 0 selects a free port. An address that this machine lacks is skipped if
    // the name has another one. The error gives only the reason.
    Status listen(const SocketAddress& address);

    const std::vector<int>& sockets() const { return sockets_; }
    std::uint16_t port() const { return port_; }

private:
    Status listen_tcp(const Endpoint& address);

    std::string path_;  // The destructor removes this Unix socket.
    std::vector<int> sockets_;
    std::uint16_t port_ = 0;
};

}  // namespace raftbus::net
