// SPDX-License-Identifier: MPL-2.0
// survey: the nodes of a cluster, and the status that each of them reports.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "clients/cpp/blocking/client.hpp"

namespace raftbus::blocking {

struct NodeView {
    std::uint64_t node = 0;       // 0: unknown
    std::string kind;             // "voter", "learner"; empty: unknown
    std::string peer;             // its endpoint for peers; empty: unknown
    std::string client;           // its endpoint for clients; empty: unknown
    std::optional<Value> status;  // the reply to STATUS; nullopt: `reason` says why
    std::string reason;
    bool refused = false;  // the reason is a refused connection
    // The member has no client port, and therefore no status, but its peers are connected to it.
    bool connected = false;
    std::string trace() const;  // its endpoint for traces, reachable from here; empty: none known
};

// Asks the configured endpoints and all members that they name, at the same time; at most
// `patience` each time. In the order of node ids. Throws Failure{unreachable} if no node answers.
std::vector<NodeView> survey(Client& client, std::chrono::microseconds patience);

}  // namespace raftbus::blocking
