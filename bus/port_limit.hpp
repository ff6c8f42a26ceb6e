// SPDX-License-Identifier: MPL-2.0
// port_limit: bounds the connections of one port, each of which is an open file.
//
// Owns: the monitor of the port's socket. At the limit the port is closed to new connections until
// some have left; those that are open are still served. Must not know: what they say.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>

#include "bus/auth/visitors.hpp"
#include "bus/inlet.hpp"
#include "bus/node_log.hpp"

namespace raftbus {

class PortLimit {
public:
    struct Marks {  // numbers of connections
        std::size_t closed_at;
        std::size_t reopened_at;
    };
    // A ZMQ_EVENT_… with its value.
    using OnEvent = std::function<void(int kind, int value)>;

    // `whom`: "client", for the log.
    PortLimit(zmq::context_t& context, const std::string& whom, Marks marks, Visitors::Limits each,
              KnownKeys& keys, Complaints& complaints);
    Visitors& visitors() { return visitors_; }

    // Guards a socket that is not bound yet. A socket has only one monitor, so `on_event` is given
    // the `events` that the caller wants to know of.
    void guard(zmq::socket_t& socket, int events = 0, OnEvent on_event = {});
    EventSource& source() { return monitor_; }
    // To be called regularly: opens the port again once there is room.
    void look(Moment now);
    // To be called before the guarded socket is closed.
    void close();

private:
    void take(const Frames& event);
    void shut(std::string_view why);

    const std::string whose_;
    const Marks marks_;
    Complaints& complaints_;
    Visitors visitors_;
    Inlet monitor_;
    zmq::socket_t* guarded_ = nullptr;
    int wanted_ = 0;
    OnEvent on_event_;
    std::set<int> listeners_;  // libzmq's descriptors of the port
    std::set<int> open_;       // those of its connections
    bool shut_ = false;
    bool filtered_ = false;  // While the port is shut: whether the kernel drops new connections.
};

}  // namespace raftbus
