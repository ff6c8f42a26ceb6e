// SPDX-License-Identifier: MPL-2.0
// etcd: runs one node with etcd's flags, in the place of an etcd server.
#include "cli/runner.hpp"
#include "cli/running/node.hpp"
#include "cli/verb.hpp"
#include "node/drop_in/translation.hpp"

namespace raftbus::cli {
namespace {

Exit run_etcd(Session& session) {
    if (session.runner.machine())
        throw Failure(Exit::refused, "a program with its own machine cannot take etcd's place",
                      "use the command node, whose option --etcd serves etcd's API for the keys");
    const Environment& environment = session.runner.environment();
    const drop_in::FlagValues flags(session.options.words, environment);
    if (flags.on("help") || flags.on("version")) {
        session.output.out << (flags.on("help") ? drop_in::flags_help() : drop_in::version_text());
        return Exit::done;
    }
    const auto recover = [&session](const std::string& data) {
        const Exit exit = session.runner.run({"recover", "--yes", "--", data});
        if (exit != Exit::done)
            throw Failure(exit, "--force-new-cluster has failed",
                          "see the error above, and try raftbus recover " + data);
    };
    const drop_in::Translation node = drop_in::translate(flags, environment, recover);
    return run_configured_node(node.options, node.settings, [&node] { return node.options; });
}

}  // namespace

Verb etcd_verb() {
    return {
        .name = "etcd",
        .group = "Running",
        .synopsis = "[FLAG...]",
        .summary = "run one node in the place of etcd, with etcd's flags",
        .details =
            "Accepts etcd's flags, ETCD_* variables and --config-file; raftbus etcd --help lists "
            "them. A link named etcd runs this command too. The other commands reach the node "
            "through its data directory, as in --endpoints ./default.etcd "
            "(docs/operations/etcd.md).",
        .examples = {{{"raftbus etcd", "serve one node on localhost:2379"},
                      {"raftbus etcd --config-file /etc/etcd/etcd.yml",
                       "use etcd's configuration"}}},
        .words_max = SIZE_MAX,
        .speaks_to_cluster = false,
        .in_shell = false,
        .has_own_syntax = true,
        .run = run_etcd};
}

}  // namespace raftbus::cli
