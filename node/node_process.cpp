// SPDX-License-Identifier: MPL-2.0
#include "node/node_process.hpp"

#include <sys/stat.h>

#include <cstdlib>

#include "base/os/scheduling.hpp"
#include "base/program/interrupt.hpp"
#include "bus/open_files.hpp"
#include "node/listen_addresses.hpp"
#include "node/sd_notify.hpp"
#include "node/signals.hpp"
#include "node/startup/start_report.hpp"

namespace raftbus::node {
namespace {

// Returns false if the node has failed.
bool run_until_stopped(NodeInstance& node) {
    const NodeSignals signals(node);
    node.start();
    if (interrupt_pending() != 0) node.stop();  // The signal came just after the discovery.
    sd_notify("READY=1");
    const bool clean = node.wait();
    sd_notify("STOPPING=1");
    return clean;
}

// The logger starts a thread, so the settings of the whole process come first.
NodeLogger prepare_process(const NodeSettings& settings) {
    ::umask(::umask(0) | S_IRWXO);  // RocksDB would create files that every user can read.
    economize_memory(settings.memory);
    survive_signals();
    if (!settings.log_file.empty()) log_to_file(settings.log_file, settings.log_rotation);
    return NodeLogger(settings.log_level, settings.log_format);
}

}  // namespace

NodeProcess::NodeProcess(const NodeSettings& settings, std::vector<ListenAddress> addresses,
                         Ports ports)
    : logger_(prepare_process(settings)), ports_(std::move(ports)) {
    log_settings(settings, log());
    for (const auto& port : ports_) addresses.append_range(port->addresses());
    await_listen_addresses(addresses, log());
    raise_open_files();
    if (!ThreadScheduling(settings.threads.scheduling).begin())
        log().warn(
            "this process is not allowed to use SCHED_BATCH; using the default scheduling policy");
}

Exit NodeProcess::run(const Options& options, NodeSettings settings, const ReadOptions& reread,
                      NodeHooks hooks) {
    hooks.on_failure = [](const std::string& /*message*/, bool /*of_machine*/) {
        std::_Exit(static_cast<int>(Exit::fatal));
    };
    NodeInstance node(options, std::move(settings), reread, logger_, std::move(ports_),
                      std::move(hooks));
    const bool clean = run_until_stopped(node);
    node.close();
    return clean ? Exit::done : Exit::fatal;
}

}  // namespace raftbus::node
