// SPDX-License-Identifier: MPL-2.0
// other_cluster: what the names of two clusters reveal about why they differ.
#pragma once

#include <fmt/format.h>

#include <optional>
#include <string>
#include <string_view>

#include "messages/peers/converted_cluster.hpp"
#include "messages/peers/machine_cluster.hpp"
#include "messages/peers/member_advice.hpp"

namespace raftbus {

// Returns the cause and the next step for a node that a peer of another cluster has refused, or
// nullopt if the names reveal nothing.
inline std::optional<std::string> explain_other_cluster(std::string_view peers,
                                                        std::string_view own) {
    if (machine_of_cluster(peers) != machine_of_cluster(own))
        return fmt::format(
            "it runs {}, but this node runs {}; use the same program on all nodes of a cluster",
            machine_text(machine_of_cluster(peers)), machine_text(machine_of_cluster(own)));
    if (own.starts_with(kConvertedClusterPrefix) || peers.starts_with(kConvertedClusterPrefix))
        return fmt::format(
            "the members have not converted the same keys, users and members from etcd: the peer "
            "has \"{}\", but this node has \"{}\". To end the split, {}. Alternatively, {}",
            peers, own, split_cluster_advice(), restore_cluster_advice());
    return std::nullopt;
}

}  // namespace raftbus
