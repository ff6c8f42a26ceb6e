// SPDX-License-Identifier: MPL-2.0
// key_chain: explains the last change of one key. Pure.
//
// The log proves which change was the last one. The marks add its time, its client and the cause of
// an expiry, as far as the nodes remember them. Must not know: how the evidence was gathered.
#pragma once

#include "messages/trace.hpp"
#include "observe/why/chain.hpp"

namespace raftbus::observe {

struct LoggedChange {
    KeyEvent event = KeyEvent::set;
    std::uint64_t revision = 0;
    std::string user = {};  // It is empty on an unsecured cluster.
};

struct KeyEvidence {
    struct Mark {
        Moment at;  // By this machine's clock.
        TraceEvent event;
    };

    std::string key;
    std::optional<LoggedChange> last = {};     // It is empty if the search has found no change.
    std::optional<LoggedChange> earlier = {};  // The write before `last`, if that is an expiry.
    std::uint64_t searched_from = 1;      // The search has covered this and all later revisions.
    std::uint64_t ttl_ms = 0, lease = 0;  // They describe a key that exists; 0 means none.
    std::vector<Mark> marks = {};         // The marks of all nodes, the oldest first.
};

// The chain is empty if the evidence does not mention the key.
Chain why_key(const KeyEvidence& evidence);

}  // namespace raftbus::observe
