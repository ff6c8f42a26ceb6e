// SPDX-License-Identifier: MPL-2.0
// core: the core of libraftbus as the command uses it: in the caller's thread, which turns the loop
// while it waits, and with a connection only where one is needed.
//
// Owns: these rules. Only the sources of client/ include it, since
// the library's types have the names of a node's.
#pragma once

#include "clients/cpp/blocking/client.hpp"
#include "clients/cpp/core/calls.hpp"

namespace raftbus::blocking {

namespace core = v1::detail;

core::LinkRules link_rules(auth::ClientKey key, SharedContext context);

struct Core {
    // The first of the seeds is asked first.
    explicit Core(core::Cluster cluster) : nodes(loop, std::move(cluster)), calls(loop, nodes) {}

    // Returns the settings for further connections to the client's cluster.
    static core::Cluster cluster_of(const Client& client) { return client.core_->nodes.cluster(); }

    // Throws the Failure for nodes that cannot be reached, or that disagree about keys.
    [[noreturn]] void throw_unreachable();

    core::Loop loop;
    core::Nodes nodes;
    core::Calls calls;
};

// How a call has ended.
struct Client::Fate {
    // Sets all members except for `last`.
    void note(const Outcome<core::Reply>& outcome);

    Value body;                       // of the last reply; empty: there was none
    core::Attempt last;               // no endpoint: nothing was sent
    bool doubtful = false;            // an attempt may have been executed
    v1::Code code = v1::Code::other;  // of a failure,
    std::string why;                  // and the core's words for it
};

// Turns the loop once, and waits for `at_most`. Throws Failure with `interrupted` after a signal.
void turn(core::Loop& loop, Duration at_most = Duration::max(),
          const char* interrupted = "interrupted");

// The node's reply, also if it is a refusal; empty if there was none.
Value body_of(const Outcome<core::Reply>& outcome);

}  // namespace raftbus::blocking
