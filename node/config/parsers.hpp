// SPDX-License-Identifier: MPL-2.0
// parsers: the functions of the Custom rows in table.hpp.
//
// Each read function stores one option in NodeSettings, or throws Failure{refused}. Each show
// function formats an option's value. Must not know: the values of other options.
#pragma once

#include "node/config/options.hpp"

namespace raftbus::node::node_config {

void read_id(const Setting& setting, NodeSettings& settings);
void read_peers(const Setting& setting, NodeSettings& settings);
void read_cluster(const Setting& setting, NodeSettings& settings);
void read_http(const Setting& setting, NodeSettings& settings);
void read_metrics(const Setting& setting, NodeSettings& settings);
void read_discover(const Setting& setting, NodeSettings& settings);
void read_backup_every(const Setting& setting, NodeSettings& settings);
void read_etcd(const Setting& setting, NodeSettings& settings);
void read_etcd_advertise(const Setting& setting, NodeSettings& settings);
void read_peer_encryption(const Setting& setting, NodeSettings& settings);
void read_plain_client(const Setting& setting, NodeSettings& settings);
void read_history(const Setting& setting, NodeSettings& settings);
void read_election_timeout(const Setting& setting, NodeSettings& settings);
void read_lease_duration(const Setting& setting, NodeSettings& settings);
void read_clock_drift(const Setting& setting, NodeSettings& settings);
void read_priority(const Setting& setting, NodeSettings& settings);
void read_log_writes(const Setting& setting, NodeSettings& settings);
void read_scheduling(const Setting& setting, NodeSettings& settings);
void read_cpus(const Setting& setting, NodeSettings& settings);

std::string show_election_timeout(NodeSettings& settings);
std::string show_clock_drift(NodeSettings& settings);
std::string show_backup_every(NodeSettings& settings);
std::string show_priority(NodeSettings& settings);
std::string show_log_writes(NodeSettings& settings);

}  // namespace raftbus::node::node_config
