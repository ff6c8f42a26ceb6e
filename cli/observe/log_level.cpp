// SPDX-License-Identifier: MPL-2.0
// log-level: shows and changes what running nodes log.
#include <algorithm>

#include "cli/runner.hpp"
#include "cli/verb.hpp"
#include "observe/health/questions.hpp"

namespace raftbus::cli {
namespace {

Exit run_log_level(Session& session) {
    const Options& options = session.options;
    Value::Map question{{"ask", "log-level"}, {"actor", options.text("actor")}};
    for (const std::string& level : options.words) {
        if (!std::ranges::contains(split("debug info warning error", ' '), level))
            refuse("log-level", level, "is not a log level", "use debug, info, warning or error");
        question.emplace_back("level", level);
    }
    std::vector<blocking::NodeView> nodes =
        blocking::survey(*session.client, session.client->timeout());
    if (options.given("node")) nodes = observe::nodes_named(nodes, options.text("node"), "--node");
    Records records{{"node", "level"}, {}};
    for (const auto& [node, answer] :
         observe::ask_nodes(*session.client, nodes, question, session.client->timeout()))
        if (answer.error.empty())
            records.rows.push_back({node, answer.value});
        else
            session.output.note("n" + std::to_string(node) + ": " + answer.error);
    if (!options.words.empty() && !records.rows.empty()) session.runner.note_change();
    print_list(session.output, records);
    return records.rows.size() == nodes.size() ? Exit::done : Exit::unreachable;
}

}  // namespace

Verb log_level_verb() {
    return {.name = "log-level",
            .group = "Inspection",
            .synopsis = "[LEVEL]",
            .summary = "show or change the log level of running nodes",
            .details =
                "LEVEL is debug, info, warning or error. The change lasts until the node restarts "
                "or receives SIGHUP. Nodes must run with --trace.\n"
                "Exit code 3: a node did not respond.",
            .options = {{.name = "actor",
                         .value = "ACTOR",
                         .help = "change only this actor's level",
                         .choices = "election|replicator|storage|state_machine|gateway|bus"},
                        {.name = "node", .value = "N,…", .help = "apply only to these nodes"}},
            .examples = {{{"raftbus log-level", "show the levels of all nodes"},
                          {"raftbus log-level debug --actor election --node 2",
                           "enable debug logging for one actor on one node"},
                          {"raftbus log-level info", "restore the default level"}}},
            .words_max = 1,
            .run = run_log_level};
}

}  // namespace raftbus::cli
