// SPDX-License-Identifier: MPL-2.0
// paths: what a node's HTTP port answers (docs/operations/monitoring.md). Called by the port's
// threads.
//
// Must not know: any key or value of the store.
#pragma once

#include "bus/node.hpp"
#include "etcd/translator/meters.hpp"
#include "messages/protocol/value.hpp"
#include "node/backup/scheduler.hpp"
#include "node/logger.hpp"
#include "node/options.hpp"
#include "observe/page/server.hpp"
#include "storage/kv/rocksdb/state_memory.hpp"
#include "storage/values/large_values.hpp"

namespace raftbus::cli::http {

// A pointer is null if its port has no TLS.
struct Certificates {
    const net::TlsContext *etcd = nullptr, *http = nullptr, *metrics = nullptr, *peer = nullptr;
};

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
    Certificates certificates;
    const etcd::Meters* etcd_port;  // It is null if the port is off.
};

// Waits up to a second for the node's main thread.
Response answer_path(const Observed& observed, const Request& request);

// `vitals` is null if the main thread does not answer.
Value status_in(const Vitals* vitals);
std::string metrics_text(const Observed& observed, const Vitals* vitals);

}  // namespace raftbus::cli::http
