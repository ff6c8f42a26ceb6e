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
                     config.where + " must name a file with lines of the form name = value");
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
                      "another user created it, perhaps root: make the user that runs the node the "
                      "owner of the whole data directory: chown -R USER " +
                          data);
    } catch (const DiskFailed& failed) {
        throw Failure(Exit::fatal, failed.what(),
                      "a disk that has failed once cannot be trusted: check it before you start "
                      "the node again");
    }
}

}  // namespace

Verb node_verb() {
    return {.name = "node",
            .group = "Running",
            .synopsis = "",
            .summary = "run one node of a cluster",
            .details =
                "Every option can also be set in the environment (RAFTBUS_ID, "
                "RAFTBUS_KEY_BYTES_MAX, …) or in the file that --config names. A flag overrides "
                "the environment, which overrides the file. --peers is the same on all nodes; "
                "after the first start only a change of this node's own address matters.\n"
                "SIGTERM, SIGQUIT and Ctrl-C make the node hand over leadership and stop; a second "
                "one stops it at once. SIGUSR1 writes the node's latest events to its log; SIGHUP "
                "opens its --log-file anew, and rereads log-level and slow-request from --config.\n"
                "Exit 0: stopped. Exit 2: invalid configuration. Exit 70: a failed disk or a bug.",
            .options = node_option_specs(),
            .examples =
                {{{"raftbus node --id 1 --data ./raftbus-data/n1 --peers 1=tcp://127.0.0.1:7239",
                   "start a cluster of one node"},
                  {"raftbus node --id 2 --data ./n2 --client tcp://127.0.0.1:7248 --peers "
                   "1=tcp://127.0.0.1:7239,2=tcp://127.0.0.1:7249,3=tcp://127.0.0.1:7259",
                   "start one node of three; raftbus demo starts a whole cluster to try"},
                  {"raftbus node --config /etc/raftbus/raftbus.conf --print-config",
                   "show which settings apply, and where they come from"}}},
            .speaks_to_cluster = false,
            .in_shell = false,
            .run = run_node};
}

}  // namespace raftbus::cli
