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

// Takes replies to STATUS, and discards those of nodes that do not belong to `cluster`. If that is
// empty, it becomes the cluster that most of them report. Returns a sentence that names the
// discarded endpoints, or an empty text.
std::string exclude_strangers(std::vector<Answer>& answers, std::string& cluster);

// Asks the configured endpoints and all members that they name, at the same time; at most
// `patience` each time. In the order of node ids. Throws Failure{unreachable} if no node answers.
// `mixture`, unless null, gets the result of exclude_strangers() for the configured endpoints.
std::vector<NodeView> survey(Client& client, std::chrono::microseconds patience,
                             std::string* mixture = nullptr);
// Surveys for a command that does so repeatedly. `cluster` is empty at first. It then keeps the id
// of the surveyed cluster, and changes only to a successor, when that cluster has no leader.
std::vector<NodeView> survey_again(Client& client, std::chrono::microseconds patience,
                                   std::string& cluster);

}  // namespace raftbus::blocking
