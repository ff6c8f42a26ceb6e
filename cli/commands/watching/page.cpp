// SPDX-License-Identifier: MPL-2.0
// page: serves the page for any cluster that this client can reach.
#include "cli/inspect/child.hpp"
#include "cli/node/options.hpp"
#include "cli/page/client_page.hpp"
#include "cli/verb.hpp"
#include "client/interrupt.hpp"

namespace raftbus::cli {
namespace {

Exit run_page(Session& session) {
    const Options& options = session.options;
    const Endpoint at = http_endpoint(options).value_or(page::kAnyLocalPort);
    if (options.given("control") && !options.on("write"))
        throw Failure(Exit::refused, "--control needs --write");
    std::optional<page::Faults> faults;
    if (options.given("control"))
        faults.emplace(*session.client, [&](const std::string& action, std::uint64_t node) {
            output_of({options.text("control"), action, std::to_string(node)});
        });
    const page::ClientPage page(*session.client, at, options.on("write"),
                                faults ? &*faults : nullptr);
    session.output.note(
        "each link works once, and is then followed by the next; Ctrl-C ends the page");
    for (std::string printed; interrupt_pending() == 0;
         std::this_thread::sleep_for(std::chrono::milliseconds(100))) {
        if (printed == page.link()) continue;
        printed = page.link();
        print_record(session.output, {{"link", printed}}, printed);
        session.output.out.flush();
    }
    return Exit::done;
}

}  // namespace

Verb page_verb() {
    return {
        .name = "page",
        .group = "Watching",
        .synopsis = "",
        .summary = "show the cluster, its messages and its keys in a browser",
        .details =
            "Serves the page on this machine, and prints a link that works once. The page reaches "
            "the cluster through this command, with its key, so it sees and does only what that "
            "key may. Nodes need no --http for it, but --trace for messages and charts "
            "(docs/operations/web-ui.md).",
        .options = {{.name = "write",
                     .value = "",
                     .help = "let the page set and delete keys, elect, and take snapshots"},
                    {.name = "http",
                     .value = "HOST:PORT",
                     .help = "loopback address to serve at (default: a free port)"},
                    {.name = "control",
                     .value = "PROGRAM",
                     .help =
                         "let the page cause faults; runs PROGRAM kill|start|pause|resume NODE"}},
        .examples = {{{"raftbus page", "look, and change nothing"},
                      {"raftbus page --write -e db1 --key-file admin.key",
                       "a cluster on other machines"},
                      {"raftbus page --http 127.0.0.1:7237", "at a fixed port, for ssh -L"}}},
        .in_shell = false,
        .run = run_page};
}

}  // namespace raftbus::cli
