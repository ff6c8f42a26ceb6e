// SPDX-License-Identifier: MPL-2.0
// session: the protocol of one connection, without its socket.
#pragma once

#include <string>
#include <string_view>

#include "base/types.hpp"

namespace raftbus::net {

class Session {
public:
    // produce() stops at about this size.
    static constexpr std::size_t kOutputBytes = 256 << 10;

    virtual ~Session() = default;

    // Takes the next bytes of the client, which may be any bytes.
    virtual void receive(std::string_view bytes) = 0;
    // Appends the next bytes for the client, if there are any.
    virtual void produce(std::string& out) = 0;
    // True if the connection is to be closed once the produced bytes are sent.
    virtual bool ended() const = 0;
    // Gives up the requests that have stalled. The server calls it about once a second.
    virtual void drop_stalled(Moment now) = 0;
    // False once the session has all its input. The connection is then no longer read, so a client
    // that has closed its sending side still gets the response.
    virtual bool wants_input() const { return true; }
    // True while a response is being prepared. The server does not evict such a connection.
    virtual bool committed() const { return false; }
};

}  // namespace raftbus::net
