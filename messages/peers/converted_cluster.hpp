// SPDX-License-Identifier: MPL-2.0
// converted_cluster: the name of a cluster whose nodes have each converted a copy of etcd's data.
#pragma once

#include <string_view>

namespace raftbus {

// The name continues with etcd's revision, a dash, and a hash of the data.
inline constexpr std::string_view kConvertedClusterPrefix = "etcd-r";

}  // namespace raftbus
