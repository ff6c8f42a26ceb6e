// SPDX-License-Identifier: MPL-2.0
// machine_cluster: the name of a cluster that replicates a user's machine begins with the name of
// that machine. Peers, data directories and backups all carry the cluster's name, so they also
// state their machine, and peers with different machines refuse each other.
#pragma once

#include <string>
#include <string_view>

namespace raftbus {

inline constexpr std::string_view kMachineClusterPrefix = "raftbus-machine:";

// Returns an empty string for a cluster without a machine.
inline std::string_view machine_of_cluster(std::string_view cluster) {
    if (!cluster.starts_with(kMachineClusterPrefix)) return {};
    cluster.remove_prefix(kMachineClusterPrefix.size());
    return cluster.substr(0, cluster.find(':'));
}

// Returns the whole name of a cluster. A name that already states a machine is not changed.
inline std::string cluster_with_machine(std::string_view machine, const std::string& cluster) {
    if (machine.empty() || !machine_of_cluster(cluster).empty()) return cluster;
    return std::string(kMachineClusterPrefix).append(machine).append(":").append(cluster);
}

// Returns "no machine", or "the machine" and its name.
inline std::string machine_text(std::string_view machine) {
    return machine.empty() ? "no machine" : "the machine \"" + std::string(machine) + "\"";
}

}  // namespace raftbus
