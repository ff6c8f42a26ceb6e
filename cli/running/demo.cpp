// SPDX-License-Identifier: MPL-2.0
// demo: a cluster to throw away, with the page, and a prompt to break it.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <csignal>

#include "base/os/this_process.hpp"
#include "base/os/thread.hpp"
#include "base/program/child.hpp"
#include "base/program/interrupt.hpp"
#include "base/program/terminal/input.hpp"
#include "cli/runner.hpp"
#include "cli/running/demo_nodes.hpp"
#include "cli/running/test_cluster.hpp"
#include "cli/shell/line_editor.hpp"
#include "cli/shell/shell.hpp"
#include "cli/shell/words.hpp"
#include "node/config/memory_budget.hpp"
#include "observe/page/client_page.hpp"

namespace raftbus::cli {
namespace {

using namespace std::chrono_literals;

// The nodes get the ports that launch/cluster.sh would give them.
std::vector<DemoNodes::Ports> demo_ports(std::uint64_t size, std::uint64_t first) {
    std::vector<DemoNodes::Ports> ports;
    const auto at = [&](std::uint64_t offset) {
        return static_cast<std::uint16_t>(first + 10 * ports.size() + offset);
    };
    while (ports.size() < size) ports.push_back({.client = at(0), .peer = at(1), .trace = at(3)});
    return ports;
}

std::vector<std::string> demo_node_options(std::uint64_t size) {
    std::vector<std::string> options{"--segment-bytes=4MiB"};
    if (environment_variable("RAFTBUS_MEMORY")) return options;
    const std::uint64_t share = node::MemoryBudget::default_bytes(host_memory()) / size;
    options.push_back(fmt::format("--memory={}", std::max(share, node::MemoryBudget::kBytesMin)));
    return options;
}

// Gives the page something to show.
void write_now_and_then(const std::stop_token& stop, const std::vector<std::string>& endpoints) {
    enter_thread("raftbus-writer");
    blocking::Client client(endpoints, 1s);
    for (std::uint64_t count = 1; !stop.stop_requested(); ++count) {
        try {
            client.call(client::Set{.key = "demo/count", .value = std::to_string(count)},
                        blocking::Effect::writes_once);
        } catch (const Failure&) {  // Ignored: the user has broken the cluster.
        }
        std::this_thread::sleep_for(500ms);
    }
}

void open_in_browser(const Session& session, const std::string& link) try {
    const Environment& environment = session.runner.environment();
    if (session.runner.terminal().in && !session.options.on("no-browser") &&
        (environment("DISPLAY") || environment("WAYLAND_DISPLAY")))
        output_of({"sh", "-c", R"(xdg-open "$0" >/dev/null 2>&1 &)", link});
} catch (const Failure&) {  // Ignored: the link is also printed.
}

// Returns nullopt for `quit` and `exit`.
std::optional<Exit> run_demo_line(Session& session, const std::string& line,
                                  observe::page::Faults& faults,
                                  const observe::page::ClientPage& page) try {
    std::vector<std::string> words = or_refuse(split_words(line));
    if (!words.empty() && words.front() == "raftbus") words.erase(words.begin());
    if (words.empty()) return Exit::done;
    if (words.front() == "quit" || words.front() == "exit") {
        warn_of_ignored_words(session.output, words);
        return std::nullopt;
    }
    if (words.front() == "page" && words.size() > 1)
        throw Failure(Exit::refused, "page takes no arguments in the demo");
    if (observe::page::Faults::knows(words.front())) {
        faults.cause(fmt::to_string(fmt::join(words, " ")));
        session.output.note("done");
        return Exit::done;
    }
    if (words.front() == "page")
        session.output.out << page.link() << '\n';
    else if (words.front() == "help" &&
             (words.size() == 1 || (words.size() == 2 && observe::page::Faults::knows(words[1]))))
        session.output.out << observe::page::kFaultCommands
                           << "page                 print a new link to the web UI\n"
                              "set k v, status, …   run any command of raftbus shell\n"
                              "quit                 stop the nodes and delete their data\n";
    else
        return session.runner.run(words);
    return Exit::done;
} catch (const Failure& failure) {
    session.output.note(failure.text("\n"));
    return failure.exit;
}

// From a pipe, the exit code is that of the first line that failed.
Exit run_demo_prompt(Session& session, observe::page::Faults& faults,
                     const observe::page::ClientPage& page) {
    std::optional<LineEditor> editor;
    std::optional<ScriptInput> script;
    if (session.runner.terminal().in)
        editor.emplace("");
    else
        script.emplace();
    Exit exit = Exit::done;
    while (interrupt_pending() == 0 || (editor && interrupt_pending() == SIGINT)) {
        clear_interrupt();
        session.output.out.flush();
        const LineInput input = editor ? editor->read("demo> ") : lines_of(*script)("");
        if (std::holds_alternative<EndOfInput>(input)) break;
        const std::string* line = std::get_if<std::string>(&input);
        if (line == nullptr) continue;
        const std::optional<Exit> ended = run_demo_line(session, *line, faults, page);
        if (!ended) break;
        if (!editor && exit == Exit::done) exit = *ended;
    }
    return exit;
}

Exit run_demo(Session& session) {
    const std::string word = session.options.word(0, "3");
    const std::uint64_t size = number_from(word).value_or(0),
                        port = session.options.number("port").value_or(7338);
    if (size < 1 || size > 9)
        refuse("demo", word, "is not a number of nodes", "use a number from 1 to 9");
    if (port < 1024 || port > 32'000)
        refuse("--port", std::to_string(port), "must be from 1024 to 32000");
    watch_signals_to_forward();  // also a terminal that closes leaves no data behind
    if (session.options.on("for-tests")) {
        if (session.options.number("port"))
            throw Failure(Exit::refused, "--for-tests chooses free ports", "omit --port");
        serve_test_cluster(size, session.output.out);
        return Exit::done;
    }
    DemoNodes nodes(demo_ports(size, port), demo_node_options(size));
    blocking::Client impatient(nodes.endpoints, 5s);
    observe::page::Faults faults(impatient, std::bind_front(&DemoNodes::control, &nodes));
    const observe::page::ClientPage page(
        impatient, {"127.0.0.1", static_cast<std::uint16_t>(port + 2)}, true, &faults);
    std::jthread writer;
    if (!session.options.on("idle")) writer = std::jthread(write_now_and_then, nodes.endpoints);

    session.output.out << fmt::format(
        "Web UI:            {}\n"
        "From other shells: raftbus -e :{} set colour red\n"
        "Data and logs:     {}, until you quit\n"
        "Try kill 2, cut 1|2,3, slow-disk 3, heal; help lists all commands.\n",
        page.link(), port, nodes.directory.path);
    open_in_browser(session, page.link());
    Options of_lines;
    of_lines.add("endpoints", {fmt::format("{}", fmt::join(nodes.endpoints, ",")), "the demo"});
    of_lines.add("key-file", {"none", "the demo"});
    session.runner.enter_shell(of_lines);
    return run_demo_prompt(session, faults, page);
}

}  // namespace

Verb demo_verb() {
    return {.name = "demo",
            .group = "Running",
            .synopsis = "[NODES]",
            .summary = "start a temporary cluster with a web UI and fault injection",
            .details =
                "Starts NODES nodes (default 3) in a temporary directory, opens the web UI, and "
                "writes a key "
                "twice per second. The prompt accepts kill 2, start 2, pause 2, resume 2, cut "
                "1|2,3, slow-disk 3, heal, and all commands of raftbus shell. quit or Ctrl-D stops "
                "the nodes and deletes their data.",
            .options = {{.name = "port",
                         .value = "N",
                         .help = "first port; each node uses a block of 10 ports (default 7338)"},
                        {.name = "idle", .help = "do not generate writes"},
                        {.name = "no-browser", .help = "print the link without opening a browser"},
                        {.name = "for-tests",
                         .help = "use free ports and no web UI, print the endpoints, and answer "
                                 "each fault on stdin with a line of JSON"}},
            .examples = {{{"raftbus demo", "start three nodes"},
                          {"raftbus demo 5 --idle", "start five nodes without generated writes"},
                          {"raftbus demo --port 7438 --no-browser",
                           "run a second demo on other ports"}}},
            .words_max = 1,
            .speaks_to_cluster = false,
            .in_shell = false,
            .run = run_demo};
}

}  // namespace raftbus::cli
