// SPDX-License-Identifier: MPL-2.0
// etcd: runs one node with etcd's flags, in the place of an etcd server.
#include <unistd.h>

#include "cli/runner.hpp"
#include "cli/running/node.hpp"
#include "cli/verb.hpp"
#include "etcd/etcd_port.hpp"
#include "etcd/member/member_process.hpp"
#include "etcd/member/obstacles.hpp"
#include "etcd/member/rehearsal.hpp"
#include "etcd/member/translation.hpp"
#include "node/logger.hpp"

namespace raftbus::cli {
namespace {

Exit run_member_process(const etcd::member::Translation& given) {
    node::NodeSettings settings = given.settings;
    if (const auto obstacle = etcd::member::obstacle_to_start(given.member))
        throw Failure(*obstacle);
    node::Ports ports;
    ports.push_back(etcd::make_port(settings, given.member.server));
    node::NodeProcess process(settings, etcd::member::peer_addresses(given.member),
                              std::move(ports));
    etcd::member::EtcdMemberProcess member(given.member, settings, process.log());
    const auto reread = [&given] { return given.options; };
    return process.run(given.options, settings, reread, member.hooks(settings.data));
}

// A pipeline that expects JSON would drop the plain text of the error that ends the member.
Exit run_member(const etcd::member::Translation& given) {
    if (given.member.logs_to_stdout) ::dup2(STDOUT_FILENO, STDERR_FILENO);
    try {
        return with_disk_advice(given.settings.data,
                                [&given] { return run_member_process(given); });
    } catch (const Failure& failure) {
        if (given.settings.log_format != "json") throw;
        const node::NodeLogger last("error", "json");
        last.logger()->error("{}", failure.text("; "));
        last.logger()->flush();
        return failure.exit;
    }
}

Exit run_etcd(Session& session) {
    if (session.runner.machine())
        throw Failure(Exit::refused, "a program with its own machine cannot take etcd's place",
                      "use the command node, whose option --etcd serves etcd's API for the keys");
    const Environment& environment = session.runner.environment();
    // etcd has no such flag, so no variable or file may turn a start into a rehearsal.
    std::vector<std::string> words = session.options.words;
    const bool rehearses = std::erase(words, "--check") + std::erase(words, "-check") > 0;
    const etcd::member::FlagValues flags(words, environment);
    if (flags.on("help") || flags.on("version")) {
        session.output.out << (flags.on("help") ? etcd::member::flags_help()
                                                : etcd::member::version_text());
        return Exit::done;
    }
    if (rehearses) {
        etcd::member::rehearse_switch(flags, environment, session.output.out);
        return Exit::done;
    }
    const auto recover = [&session](const std::string& data) {
        const Exit exit = session.runner.run({"recover", "--yes", "--", data});
        if (exit != Exit::done)
            throw Failure(exit, "--force-new-cluster has failed",
                          "the error above has the cause and the next step");
    };
    return run_member(etcd::member::translate(flags, environment, recover));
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
            "(docs/etcd/operate.md).\n"
            "With --check, the command only rehearses the switch from etcd, which may keep "
            "running. Its exit codes: 0 the member is ready, 2 the switch would fail, 4 the "
            "rehearsal itself has failed, 5 the outcome depends on the other members.",
        .examples = {{{"raftbus etcd", "serve one node on localhost:2379"},
                      {"raftbus etcd --config-file /etc/etcd/etcd.yml", "use etcd's configuration"},
                      {"raftbus etcd --check --config-file /etc/etcd/etcd.yml",
                       "rehearse the switch beside the running etcd"}}},
        .words_max = SIZE_MAX,
        .speaks_to_cluster = false,
        .in_shell = false,
        .has_own_syntax = true,
        .run = run_etcd};
}

}  // namespace raftbus::cli
