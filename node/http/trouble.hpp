// SPDX-License-Identifier: MPL-2.0
// trouble: what is wrong with a node, according to its STATUS. Pure.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "base/value.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::node {

// The conditions in a STATUS that keep a node from working. Status, probes, the diagnosis and
// backups all judge a node by these rules. An absent field is no fault.
struct NodeHealth {
    explicit NodeHealth(const Value& status)
        : removed(status[Field::member] == Value(false)),
          kept_out(status[Field::kept_out].is_true()),
          diverged(!status[Field::diverged][Field::index].empty()),
          damaged(!status[Field::damaged].text().empty()),
          stalled(!status[Field::stalled].text().empty()),
          disk_silent(status[Field::storage_answers] == Value(false)),
          disk_full(status[Field::storage_full].is_true()),
          lease_wait(status[Field::leader].number() == 0 ? status[Field::promise_ms].number() : 0) {
    }

    bool removed;   // The node is not a member.
    bool kept_out;  // The cluster has a different data directory on record for the node.
    bool diverged, damaged, stalled, disk_silent, disk_full;
    // The node knows no leader, but must not vote for this long because of a leader lease.
    std::chrono::milliseconds lease_wait;
};

struct HealthCheck {
    std::string_view name;
    std::string fault;  // empty: it passes
};
// A node is ready for clients if all of them pass.
std::vector<HealthCheck> readiness_of(const Value& status);

}  // namespace raftbus::node
