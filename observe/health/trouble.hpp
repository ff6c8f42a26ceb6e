// SPDX-License-Identifier: MPL-2.0
// trouble: what is wrong with a node, according to its STATUS. Pure.
#pragma once

#include <string>
#include <vector>

#include "messages/protocol/value.hpp"

namespace raftbus::cli {

// One text per problem, the gravest first; empty if there is none. Fields that an older node does
// not send are ignored.
std::vector<std::string> troubles_of(const Value& status);

struct HealthCheck {
    std::string_view name;
    std::string fault;  // empty: it passes
};
// A node is ready for clients if all of them pass.
std::vector<HealthCheck> readiness_of(const Value& status);

}  // namespace raftbus::cli
