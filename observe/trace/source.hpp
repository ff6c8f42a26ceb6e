// SPDX-License-Identifier: MPL-2.0
// source: the events that nodes publish, as they arrive.
#pragma once

#include <chrono>
#include <set>
#include <string>
#include <vector>
#include <zmq.hpp>

#include "clients/cpp/blocking/client.hpp"
#include "messages/trace.hpp"

namespace raftbus::observe {

class TraceSource {
public:
    // Uses the client's key and context. Draws an ID for a query that has none.
    explicit TraceSource(const blocking::Client& like, TraceQuery query = {});
    ~TraceSource() { zmq_socket_monitor(subscriber_.handle(), nullptr, 0); }

    // Sends the query to the endpoint, and again whenever the node comes back. Does nothing if it
    // was sent there already. It is in force when the first event arrives: at once, or within a
    // second if another listener has sent the same query.
    void connect(const std::string& endpoint);

    // Waits at most `patience` for an event, then returns all that have arrived. Skips frames that
    // are not events. Returns early, perhaps with nothing, on a signal. Throws Failure if a node
    // refuses the key.
    std::vector<TraceEvent> receive(std::chrono::milliseconds patience);

private:
    blocking::SharedContext context_;
    zmq::socket_t subscriber_;
    zmq::socket_t refusals_;  // its monitor
    std::set<std::string> endpoints_;
};

}  // namespace raftbus::observe
