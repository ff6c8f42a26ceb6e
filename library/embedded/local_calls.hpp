// SPDX-License-Identifier: MPL-2.0
// local_calls: the commands and queries of a program that embeds a node, from call to result.
//
// Owns: the link to the gateway, and the form of results. Must not know: threads, sessions,
// retries.
#pragma once

#include <raftbus/node.hpp>
#include <string>

#include "bus/client_port/local_clients.hpp"
#include "clients/cpp/core/calls.hpp"

namespace raftbus::embedded {

struct LocalCall {
    using Result = embedded::Node::Result;

    bool writes = false;  // It is true for a command, and false for a query.
    std::string value;
    embedded::Node::Consistency consistency = embedded::Node::Consistency::linearizable;
    Moment deadline;
    embedded::Node::Callback done;  // It must neither throw nor call LocalCalls.
};

// Returns the result of a call that has changed nothing.
LocalCall::Result not_executed(std::string error, std::string message);
LocalCall::Result node_has_stopped();

// A client of the node's own gateway, which forwards commands to the leader. It follows the rules
// of every C++ client (clients/cpp/core/calls.hpp), so a command is applied at most once.
//
// Invariants: each started call ends exactly once. No call is under way while the health has an
// error.
class LocalCalls {
public:
    // Only the loop's thread may use this object. Both arguments must outlive it.
    LocalCalls(v1::detail::Loop& loop, LocalClients& gateway);

    void start(LocalCall call);
    // Takes the replies that have arrived.
    void read_replies();
    // While the health has an error, all calls end at once with that error.
    void set_health(embedded::Node::Health health);
    // Sends no further attempt, so the calls that are not in flight end.
    void drain();
    // Ends all calls, because no further reply will come.
    void close();

private:
    LocalCall::Result result_of(const v1::Failure& failure) const;

    LocalClients& gateway_;
    v1::detail::Nodes nodes_;  // It has only the link to the gateway.
    v1::detail::Calls calls_;
    embedded::Node::Health health_;
    bool draining_ = false;
};

}  // namespace raftbus::embedded
