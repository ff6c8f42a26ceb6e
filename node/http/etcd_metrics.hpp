// SPDX-License-Identifier: MPL-2.0
// etcd_metrics: the metrics that dashboards and alerts for etcd read, with the node's own figures.
#pragma once

#include "node/http/paths.hpp"

namespace raftbus::cli::http {

// Returns these metrics, followed by the node's own. `data_bytes` is the size of the data
// directory. Waits up to a second for the node's main thread.
std::string etcd_metrics_text(const Observed& observed, std::uint64_t data_bytes);

}  // namespace raftbus::cli::http
