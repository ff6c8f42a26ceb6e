// SPDX-License-Identifier: MPL-2.0
// node: runs one node of a cluster.
#include <fmt/format.h>

#include "cli/files.hpp"
#include "cli/node/options.hpp"
#include "cli/node/process.hpp"
#include "cli/runner.hpp"
#include "cli/verb.hpp"
#include "storage/disk/disk.hpp"
#include "storage/disk/posix_calls.hpp"

namespace raftbus::cli {
namespace {

std::string read_config(const Setting& config) {
    constexpr std::size_t kConfigBytesMax = 1 << 20;
    return read_file(config.value, "the configuration", kConfigBytesMax,
                     config.where + " must be a file with lines of the form name = value");
}

Options read_node_options(const Session& session) {
    Options options = session.options;
    add_environment(options, node_option_specs(), session.runner.environment());
    if (const Setting* config = options.find("config")) {
        const Setting file = *config;
        add_file(options, node_option_specs(), file.value, read_config(file));
    }
    return options;
}

Exit run_node(Session& session) {
    const Options options = read_node_options(session);
    if (options.on("print-config")) {
        session.output.out << printed_config(options);
        return Exit::done;
    }
    const std::string data = node_settings(options).data;
    try {
        return run_node_process(options, [&] { return read_node_options(session); });
    } catch (const posix::NotAllowed& refused) {
        throw Failure(Exit::refused, refused.what(),
                      "another user, perhaps root, created it; make the node's user the owner of "
                      "the whole data directory: chown -R USER " +
                          data);
    } catch (const DiskFailed& failed) {
        throw Failure(Exit::fatal, failed.what(), "check the disk before you restart the node");
    }
}

}  // namespace

Verb node_verb() {
    return {
        .name = "node",
        .group = "Running",
        .synopsis = "",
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
        .options = node_option_specs(),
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
