// SPDX-License-Identifier: MPL-2.0
// ids: random ids, the id of this program, and the name that a cluster has in its nodes' files.
#pragma once

#include <cstdint>
#include <string>

#include "messages/protocol/value.hpp"

namespace raftbus::cli {

// A random id for a data directory, never 0.
std::uint64_t draw_id();

// "0.1.0 3fa2c4d1e0b79a55": the release, and the beginning of the linker's build id.
const std::string& build_id();

// The cluster's name in identity files, from a STATUS. Older releases show it as the cluster's id.
std::string cluster_name(const Value& status);

}  // namespace raftbus::cli
