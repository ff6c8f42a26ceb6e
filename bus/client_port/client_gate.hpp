// SPDX-License-Identifier: MPL-2.0
// client_gate: admits clients, as many as there is room for.
//
// Owns: the answers to libzmq's question for each connection (ZAP, rfc.zeromq.org/spec/27) and the
// limit of the clients' port, by whose events connections are counted. Must not know: what clients
// say.
//
// A client beyond the limit is told to try again (status 300): a ZeroMQ client does so by itself,
// and is served when another one has left. After a plain refusal (400) it would never try again.
// So a key that is not honoured is let in, too: only then can the gateway tell it why.
#pragma once

#include <zmq.hpp>

#include "base/os/event_source.hpp"
#include "bus/client_port/closed_connections.hpp"
#include "bus/client_port/connection_count.hpp"
#include "bus/config.hpp"
#include "bus/frames.hpp"
#include "bus/node_log.hpp"
#include "bus/port_limit.hpp"

namespace raftbus {

class ClientGate {
public:
    ClientGate(zmq::context_t& context, const ClientPortOptions& options, KnownKeys& keys,
               Complaints& complaints);

    // Guards a socket that is not bound yet.
    void guard(zmq::socket_t& socket, Zap& zap);
    // A message arrived: its connection is served. Returns its key; empty if its port is plain.
    std::string_view heard(const zmq::message_t& frame);
    void disconnect(int fd) { limit_.visitors().disconnect(fd); }
    EventSource& source() { return limit_.source(); }
    std::uint64_t refused() { return count_.refused() + limit_.visitors().refused(); }
    // To be called regularly: opens the port again once there is room.
    void look(Moment now) { limit_.look(now); }
    // The connections so far.
    ConnectionCount& count() { return count_; }
    ClosedConnections& closed() { return closed_; }
    void close() { limit_.close(); }

private:
    Zap::Verdict judge(const std::string& address, const std::string& key);
    void on_event(int kind, int value);
    void on_disconnected(int fd, Moment now);

    const std::size_t max_;
    KnownKeys& keys_;
    Complaints& complaints_;
    ConnectionCount count_;
    ClosedConnections closed_;
    PortLimit limit_;
    bool failed_ = false;           // a handshake; the end of its connection is reported next
    std::size_t shaken_hands_ = 0;  // successful handshakes of open connections
};

}  // namespace raftbus
