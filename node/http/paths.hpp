// SPDX-License-Identifier: MPL-2.0
// paths: what a node's HTTP port answers (docs/operations/monitoring.md). Called by the port's
// threads.
//
// Must not know: any key or value of the store.
#pragma once

#include "base/net/http_server.hpp"
#include "base/value.hpp"
#include "bus/node.hpp"
#include "node/backup/scheduler.hpp"
#include "node/config/options.hpp"
#include "node/logger.hpp"
#include "node/port.hpp"
#include "storage/kv/rocksdb/state_memory.hpp"
#include "storage/values/large_values.hpp"

namespace raftbus::node {

// What the ports and the inspector may read of a running node, from any thread.
struct Observed {
    Node& node;
    const TimeMeter& syncs;  // of its log
    std::string data;        // its directory
    const NodeSettings& settings;
    const StateMemory& memory;
    const CacheMeter& records;
    const LargeValues& values;       // Only its meters may be read.
    const BackupScheduler* backups;  // It is null if the node writes no backups.
    const NodeLogger& logger;
    const Ports& ports;
    const net::TlsContext* peer_tls;  // It is null if the peers use no TLS.
    std::string server_key;           // The public key of the client port; empty without keys.
};

// Waits up to a second for the node's main thread.
http::Response answer_path(const Observed& observed, const http::Request& request);

// `vitals` is null if the main thread does not answer.
Value status_in(const Vitals* vitals);
std::string metrics_text(const Observed& observed, const Vitals* vitals);

}  // namespace raftbus::node
