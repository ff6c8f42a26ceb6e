// SPDX-License-Identifier: MPL-2.0
// local_route: how a translator inside the node's process sends requests to the gateway.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "messages/protocol/client_name.hpp"
#include "messages/protocol/reply_summary.hpp"

namespace raftbus {

// The gateway treats each route as a connection of its own, so its limits apply to each.
struct LocalRoute {
    std::uint64_t number = 0;
    // What the translator has established about the client (messages/auth/credential.hpp). It is
    // empty for the node's own requests.
    std::string credential = {};
    int socket = -1;  // The client's connection, for statistics; -1 for the node's own requests.
    // The client's user agent, for statistics. It is null before the connection's first request.
    // Each request copies its route, so the text is shared.
    std::shared_ptr<const std::string> program = {};

    // Keeps the user agent of the first request.
    void name_once(std::string_view user_agent) {
        // The byte after those that are shown makes the name end in dots.
        if (!program)
            program =
                std::make_shared<std::string>(user_agent.substr(0, client::kProgramBytesMax + 1));
    }
};

// Whether a route takes the events of watches. A route is closed at first.
enum class LocalFlow : std::uint8_t { open, paused, closed };

class LocalSender {
public:
    virtual void send(const LocalRoute& route, std::string request) = 0;
    // Passes the requests on at once, which otherwise happens at the end of the sender's turn.
    virtual void flush() {}
    virtual void set_flow(std::uint64_t route, LocalFlow flow) = 0;
    // Adds a call to the trace, if the node has one. No reply follows.
    virtual void trace(const LocalRoute&, const client::AnsweredCall&) {}

protected:
    ~LocalSender() = default;
};

}  // namespace raftbus
