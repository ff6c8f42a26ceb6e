// SPDX-License-Identifier: MPL-2.0
// node_data: the open data directory of a node, with its log and its state.
#pragma once

#include <spdlog/logger.h>

#include "node/config/options.hpp"
#include "node/hooks.hpp"
#include "node/machine/hosted_machine.hpp"
#include "node/recording/data/recorder.hpp"
#include "storage/kv/rocksdb/open_state.hpp"
#include "storage/log/identity.hpp"
#include "storage/log/log.hpp"
#include "storage/log/own_address.hpp"

namespace raftbus::node {

class Inspector;

// It outlives the actors. The log continues the state, and both belong to the identity.
struct NodeData {
    Versions versions;  // The cluster versions that this node supports.
    std::unique_ptr<Disk> disk;
    Identity identity;
    OwnAddress address;
    std::unique_ptr<recording::DataRecorder> recorder;
    std::unique_ptr<Log> log;
    std::unique_ptr<HostedMachine> machine;  // It is null if the program has no user's machine.
    std::unique_ptr<KvState> state;
    StateMeters meters;
    std::optional<KeyOptions> keys;  // They include the changes that the state has applied.
    std::optional<AuditFiles> audit, archive;
};

// Throws Failure{refused}. The arguments must outlive the result.
NodeData open_node_data(const NodeSettings& settings, Inspector& inspector, const NodeHooks& hooks,
                        spdlog::logger& log);

}  // namespace raftbus::node
