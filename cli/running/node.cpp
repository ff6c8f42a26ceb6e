// SPDX-License-Identifier: MPL-2.0
// node: runs one node of a cluster.
#include "cli/running/node.hpp"

#include "base/os/posix_calls.hpp"
#include "cli/runner.hpp"
#include "cli/verb.hpp"
#include "library/ports.hpp"
#include "node/config/options.hpp"
#include "node/config/preflight.hpp"
#include "node/config/printing.hpp"
#include "node/config/sources.hpp"
#include "node/listen_addresses.hpp"
#include "node/node_process.hpp"
#include "storage/disk/disk.hpp"

namespace raftbus::cli {
namespace {

Exit run_node(Session& session) {
    if (session.options.on("print-example")) {
        session.output.out << node::example_config();
        return Exit::done;
    }
    const auto read_options = [&] {
        return node::read_node_options(session.options, session.runner.environment());
    };
    std::vector<std::string> overridden;
    const Options options =
        node::read_node_options(session.options, session.runner.environment(), &overridden);
    if (options.on("print-config")) {
        for (const std::string& warning : node::check_node_options(options))
            session.output.note("raftbus: warning: " + warning);
        session.output.out << node::printed_config(options)
                           << node::printed_summary(options, overridden);
        return Exit::done;
    }
    node::NodeSettings settings = node::node_settings(options);
    node::use_machine(settings, session.runner.machine());
    return with_disk_advice(settings.data, [&] {
        node::NodeProcess process(settings, node::bus_addresses(settings),
                                  embedded::ports_for(settings, options));
        for (const auto& port : process.ports()) node::warn_of_listen_names(*port, process.log());
        return process.run(options, settings, read_options);
    });
}

}  // namespace

Exit with_disk_advice(const std::string& data, const std::function<Exit()>& run) {
    try {
        return run();
    } catch (const posix::NotAllowed& refused) {
        throw Failure(Exit::refused, refused.what(),
                      "another user, perhaps root, created it; make the node's user the owner of "
                      "the whole data directory: chown -R USER " +
                          data);
    } catch (const DiskFailed& failed) {
        throw Failure(Exit::fatal, failed.what(), "check the disk before you restart the node");
    }
}

Verb node_verb() {
    return {
        .name = "node",
        .group = "Running",
        .summary = "run one node of a cluster",
        .details =
            "Every option can also be set in the environment (RAFTBUS_ID, RAFTBUS_KEY_BYTES_MAX, "
            "…) or in the --config file. A flag overrides the environment, which overrides the "
            "file. Use the same --peers on all nodes. After the first start, the node ignores "
            "changes to --peers, except for its own address.\n"
            "SIGTERM, SIGQUIT and Ctrl-C make the node transfer leadership and shut down; a second "
            "signal stops it immediately. SIGUSR1 writes the node's latest events to the server "
            "log. SIGHUP reopens --log-file, and reloads log-level and slow-request from "
            "--config.\n"
            "Exit codes: 0 stopped normally, 2 invalid configuration, 70 disk failure or internal "
            "error.",
        .options = node::node_option_specs(),
        .examples =
            {{{"raftbus node --id 1 --data ./raftbus-data/n1 --peers 1=tcp://127.0.0.1:7239",
               "start a single-node cluster"},
              {"raftbus node --id 2 --data ./n2 --client tcp://127.0.0.1:7248 --peers "
               "1=tcp://127.0.0.1:7239,2=tcp://127.0.0.1:7249,3=tcp://127.0.0.1:7259",
               "start one of three nodes (raftbus demo starts a whole test cluster)"},
              {"raftbus node --config /etc/raftbus/raftbus.conf --print-config",
               "show the effective settings and their sources"}}},
        .speaks_to_cluster = false,
        .in_shell = false,
        .run = run_node};
}

}  // namespace raftbus::cli
