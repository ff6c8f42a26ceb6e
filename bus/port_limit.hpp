// SPDX-License-Identifier: MPL-2.0
// port_limit: bounds the connections of one port, each of which is an open file.
//
// Owns: the monitor of the port's socket. At the limit the port is closed to new connections until
// some have left; those that are open are still served. Must not know: who connects.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>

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

    // `whose`: "clients", for the log; each port has another one.
    PortLimit(zmq::context_t& context, std::string whose, Marks marks, Complaints& complaints);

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
    Inlet monitor_;
    zmq::socket_t* guarded_ = nullptr;
    int wanted_ = 0;
    OnEvent on_event_;
    int listener_ = -1;   // libzmq's descriptor of the port
    std::set<int> open_;  // those of its connections
    bool shut_ = false;
};

}  // namespace raftbus
