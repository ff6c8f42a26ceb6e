// SPDX-License-Identifier: MPL-2.0
// client_gate: admits clients, as many as there is room for.
//
// Owns: the answers to libzmq's question for each connection (ZAP, rfc.zeromq.org/spec/27) and the
// limit of the clients' port, by whose events connections are counted. Must not know: what clients
// say.
//
// A client beyond the limit is told to try again (status 300): a ZeroMQ client does so by itself,
// and is served when another one has left. After a plain refusal (400) it would never try again.
#pragma once

#include <zmq.hpp>

#include "bus/clients/connection_count.hpp"
#include "bus/config.hpp"
#include "bus/frames.hpp"
#include "bus/node_log.hpp"
#include "bus/port_limit.hpp"
#include "process/event_source.hpp"

namespace raftbus {

class ClientGate {
public:
    ClientGate(zmq::context_t& context, const ClientPortOptions& options, Complaints& complaints);

    // Guards a socket that is not bound yet.
    void guard(zmq::socket_t& socket);
    // A message arrived: its connection is served.
    void heard(const zmq::message_t& frame);
    std::vector<EventSource*> sources() { return {&questions_, &limit_.source()}; }
    // To be called regularly: opens the port again once there is room.
    void look(Moment now) { limit_.look(now); }
    // The connections so far.
    ConnectionCount& count() { return count_; }
    void close();

private:
    void answer(const Frames& question);
    void on_event(int kind, int value);
    void on_disconnected(int fd, Moment now);

    const std::size_t max_;
    Complaints& complaints_;
    ConnectionCount count_;
    Inlet questions_;
    PortLimit limit_;
    bool failed_ = false;           // a handshake; the end of its connection is reported next
    std::size_t shaken_hands_ = 0;  // successful handshakes of open connections
};

}  // namespace raftbus
