// SPDX-License-Identifier: MPL-2.0
// etcd_metrics: the metrics that dashboards and alerts for etcd read, with the node's own figures.
#pragma once

#include "etcd/translator/meters.hpp"
#include "node/http/paths.hpp"

namespace raftbus::etcd {

// Adds the figures that every node with an etcd port reports. `tls` is null without TLS.
void add_port_metrics(node::Exposition& out, const Meters& meters, const net::TlsContext* tls);

// Returns the metrics of `raftbus etcd`, followed by the node's own. `data_bytes` is the size of
// the data directory. Waits up to a second for the node's main thread.
std::string etcd_metrics_text(const node::Observed& observed, const Meters& meters,
                              std::uint64_t data_bytes);

}  // namespace raftbus::etcd
