// SPDX-License-Identifier: MPL-2.0
// mismatch: finds the options that should be equal on all nodes, but are not.
#pragma once

#include <string>
#include <vector>

#include "base/value.hpp"

namespace raftbus::observe {

struct Mismatch {
    std::uint64_t node = 0;  // This node differs from the most common value.
    std::string text;        // "lease-duration is off, but 5s on n1, n2"
};

// Takes the nodes' replies to STATUS. An option that a node does not report is no mismatch.
std::vector<Mismatch> mismatches_among(const std::vector<const Value*>& statuses);

}  // namespace raftbus::observe
