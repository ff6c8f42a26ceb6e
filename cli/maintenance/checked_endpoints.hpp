// SPDX-License-Identifier: MPL-2.0
// checked_endpoints: selects the nodes that `check live` and `check ready` examine.
#pragma once

#include <string>
#include <vector>

#include "base/program/options.hpp"
#include "clients/cpp/blocking/client.hpp"

namespace raftbus::cli {

// Returns the client's endpoints, or the members' addresses if the endpoints are out of date: one
// of them leads to a member, and another does not.
//
// Endpoints from a flag are never replaced. Endpoints from the environment or a file are replaced
// only if all members respond and are at least as many, so that a missing node is still a failure.
std::vector<std::string> checked_endpoints(const blocking::Client& client, const Options& options);

}  // namespace raftbus::cli
