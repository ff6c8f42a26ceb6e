// SPDX-License-Identifier: MPL-2.0
// source: the events that nodes publish, as they arrive.
#pragma once

#include <chrono>
#include <set>
#include <string>
#include <vector>
#include <zmq.hpp>

#include "messages/access/key_files.hpp"
#include "messages/trace.hpp"

namespace raftbus::cli {

class TraceSource {
public:
    explicit TraceSource(const auth::ClientKey& key);
    ~TraceSource() { zmq_socket_monitor(subscriber_.handle(), nullptr, 0); }

    // Subscribes to everything at the endpoint, and again whenever the node comes back. Does
    // nothing if it is already subscribed. The subscription has surely taken effect only when an
    // event arrives.
    void connect(const std::string& endpoint);
    bool connected_anywhere() const { return !endpoints_.empty(); }

    // Waits at most `patience` for an event, then returns all that have arrived. Skips frames that
    // are not events. Returns early, perhaps with nothing, on a signal. Throws Failure if a node
    // refuses the key.
    std::vector<TraceEvent> receive(std::chrono::milliseconds patience);

private:
    zmq::context_t context_;
    zmq::socket_t subscriber_;
    zmq::socket_t refusals_;  // its monitor
    std::set<std::string> endpoints_;
};

}  // namespace raftbus::cli
