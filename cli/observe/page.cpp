// SPDX-License-Identifier: MPL-2.0
// page: serves the page for any cluster that this client can reach.
#include "base/program/child.hpp"
#include "base/program/interrupt.hpp"
#include "cli/verb.hpp"
#include "node/config/options.hpp"
#include "observe/page/client_page.hpp"

namespace raftbus::cli {
namespace {

Exit run_page(Session& session) {
    const Options& options = session.options;
    const Setting* http = options.find("http");
    const Endpoint at = http ? node::http_address_of(*http) : observe::page::kAnyLocalPort;
    if (!http::is_local_host(at.host))
        refuse(*http, "is not a loopback address, and this command has no TLS",
               "use an address such as 127.0.0.1:7237, or let a node serve the web UI "
               "(docs/operations/web-ui.md)");
    if (options.given("control") && !options.on("write"))
        throw Failure(Exit::refused, "--control needs --write");
    std::optional<observe::page::Faults> faults;
    if (options.given("control"))
        faults.emplace(*session.client, [&](const std::string& action, std::uint64_t node) {
            output_of({options.text("control"), action, std::to_string(node)});
        });
    const observe::page::ClientPage page(*session.client, at, options.on("write"),
                                         faults ? &*faults : nullptr);
    session.output.note(
        "each link works once, and a new link is printed after each use; press Ctrl-C to stop");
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
        .group = "Inspection",
        .summary = "serve the web UI, which shows the cluster, its messages and its keys",
        .details =
            "Serves the web UI on this machine, and prints a single-use link. The web UI accesses "
            "the cluster through this command, and has the permissions of the command's "
            "credential. Nodes do not need --http, but messages and charts require --trace "
            "(docs/operations/web-ui.md).",
        .options = {{.name = "write",
                     .help = "allow the web UI to set and delete keys, revoke leases, start "
                             "elections and take snapshots"},
                    {.name = "http",
                     .value = "HOST:PORT",
                     .help = "loopback address to listen on (default: a free port)"},
                    {.name = "control",
                     .value = "PROGRAM",
                     .help = "allow the web UI to inject faults by running PROGRAM "
                             "kill|start|pause|resume NODE; requires --write"}},
        .examples =
            {{{"raftbus page", "serve a read-only web UI"},
              {"raftbus page --write -e db1 --key-file admin.key", "manage a remote cluster"},
              {"raftbus page --http 127.0.0.1:7237", "use a fixed port, for example for ssh -L"}}},
        .in_shell = false,
        .runs_long = true,
        .run = run_page};
}

}  // namespace raftbus::cli
