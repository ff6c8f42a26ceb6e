// SPDX-License-Identifier: MPL-2.0
// trace_port: publishes the node's trace on an XPUB socket, whose subscriptions say what is
// traced. Events of other workers reach it through an inproc socket.
#pragma once

#include <map>
#include <string>
#include <zmq.hpp>

#include "base/os/event_source.hpp"
#include "bus/inlet.hpp"
#include "bus/shared.hpp"

namespace raftbus {

// The socket. Served by the worker that owns the network.
class TracePort final : public EventSource, public TraceOutlet {
public:
    explicit TracePort(NodeShared& shared);

    zmq::socket_t& socket() { return socket_; }
    EventSource& inbox() { return inbox_; }
    void publish(std::uint64_t query, const TraceEvent& event) override;
    // To be called regularly.
    void look(Moment now);

    // Source: subscriptions, and recorded events that wait to be sent.
    int fd() const override { return socket_.get(zmq::sockopt::fd); }
    bool take(std::size_t bound) override;

private:
    struct Served {
        TraceQuery query;
        Moment next_second = {};
        bool recalled = false;               // the recorders were read, or need not be
        Duration wall_ahead = {};            // of the steady clock, at that time
        std::vector<FlightEvent> past = {};  // still to be sent, the newest first
        std::string shortfall = {};          // for kTraceProgress
    };

    void publish(Frames& frames);
    void count_prefix(std::string_view prefix, int change);
    void begin(const TraceQuery& query);
    void end(const TraceQuery& query);
    void recall(Served& served, const TraceSwitch::Tap& tap) const;
    bool send_past(std::size_t bound);
    TraceEvent progress(std::uint64_t sequence, std::string text) const;

    NodeShared& shared_;
    TraceSwitch& tracing_;
    zmq::socket_t socket_;
    Inlet inbox_;                             // It receives the events of the other workers.
    std::map<std::size_t, Served> served_;    // by tap
    std::map<std::string, int> prefixes_of_;  // how many plain subscriptions cover each topic
    Frames frames_;
};

// Sends the events of one of the other workers.
class TracePush final : public TraceOutlet {
public:
    explicit TracePush(zmq::context_t& context);
    void publish(std::uint64_t query, const TraceEvent& event) override;

private:
    zmq::socket_t socket_;
    Frames frames_;
};

}  // namespace raftbus
