// SPDX-License-Identifier: MPL-2.0
// takeover: converts the data directory of a stopped etcd into that of a node.
//
// Each member converts its own copy. Equal keys give equal states and equal cluster names, so the
// nodes form one cluster without a transfer, and nodes with different keys refuse each other.
// design.txt gives the reasons. etcd's files are only read. Must not know: etcd's flags.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "node/options.hpp"

namespace spdlog {
class logger;
}

namespace raftbus::cli {

struct EtcdDirectory {
    std::string data;  // etcd's --data-dir.
    std::string wal;   // etcd's --wal-dir; empty for member/wal in the data directory.
};

struct EtcdMember {
    std::uint64_t id = 0;
    std::string name;  // It is empty if the member has never started.
    std::vector<std::string> peer_urls, client_urls;
    bool learner = false;
};

struct EtcdMembership {
    std::uint64_t cluster_id = 0;
    std::uint64_t own_id = 0;         // The member that the directory belongs to.
    std::vector<EtcdMember> members;  // In the order of their ids. The list has `own_id`.
};

// All three functions throw Failure{refused}. The last two are for a directory that needs a
// take-over.

// Returns true if etcd has data from which the node's directory `converted` must be created, or
// created again. Refuses if both etcd and the node have run since the conversion.
bool needs_take_over(const EtcdDirectory& etcd, const std::string& converted);

EtcdMembership read_etcd_membership(const EtcdDirectory& etcd);

// Creates `settings.data`, a directory of its own, for node `settings.id` of `settings.members`.
// The directory appears atomically.
void take_over_etcd(const EtcdDirectory& etcd, const NodeSettings& settings, spdlog::logger& log);

}  // namespace raftbus::cli
