// SPDX-License-Identifier: MPL-2.0
// busiest: the key prefixes and the clients that load a cluster most, from the nodes' statistics.
#pragma once

#include <vector>

#include "base/program/output.hpp"
#include "observe/health/look.hpp"

namespace raftbus::observe {

// The rows have rates per second, and are sorted by requests. A name that ends in `*` includes the
// load of the rows that begin like it.
struct Busiest {
    Records prefixes;  // prefix, requests, bytes
    // client, program, pid, protocol, user, requests, bytes, errors, operations. `errors` is a
    // percentage of the requests, and includes failed conditions.
    Records clients;
    std::string caveat;  // A sentence that names the nodes whose load is missing, or an empty text.
};

// Adds up the statistics in the nodes' answers to the question `vitals`.
Busiest busiest_of(const std::vector<const NodeLook*>& nodes);

}  // namespace raftbus::observe
