// SPDX-License-Identifier: MPL-2.0
#include "cli/running/test_cluster.hpp"

#include <fmt/format.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include "base/os/posix_calls.hpp"
#include "base/program/files.hpp"
#include "base/program/json.hpp"
#include "base/program/terminal/input.hpp"
#include "cli/running/demo_nodes.hpp"
#include "node/config/memory_budget.hpp"
#include "observe/page/faults.hpp"

namespace raftbus::cli {
namespace {

// Keeps free ports for the nodes, also while a node is down.
//
// Invariant: each port has a socket that is bound but does not listen. The kernel then assigns the
// port to nobody else, but a listener with SO_REUSEADDR, such as a node's, can still bind it.
class PortReservations {
public:
    std::uint16_t reserve() {
        const int socket =
            sockets_.emplace_back(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)).get();
        sockaddr_in address{};
        address.sin_family = AF_INET;
        address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        auto* const generic = reinterpret_cast<sockaddr*>(&address);
        socklen_t size = sizeof address;
        constexpr int kOn = 1;
        if (::setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &kOn, sizeof kOn) != 0 ||
            ::bind(socket, generic, size) != 0 || ::getsockname(socket, generic, &size) != 0)
            throw Failure(Exit::refused, with_reason("cannot reserve a port on 127.0.0.1"),
                          "run fewer tests at a time");
        return ntohs(address.sin_port);
    }

private:
    std::vector<posix::Fd> sockets_;
};

Value::Map outcome_of(observe::page::Faults& faults, const std::string& line) try {
    faults.cause(line);
    return {{"ok", true}};
} catch (const Failure& failure) {
    return {{"ok", false}, {"message", failure.text("; ")}};
}

}  // namespace

void serve_test_cluster(std::uint64_t size, std::ostream& out) {
    PortReservations free;
    std::vector<DemoNodes::Ports> ports;
    while (ports.size() < size)
        ports.push_back(
            {.client = free.reserve(), .peer = free.reserve(), .trace = free.reserve()});
    DemoNodes nodes(std::move(ports), {"--segment-bytes=1MiB",
                                       fmt::format("--memory={}", node::MemoryBudget::kBytesMin)});
    observe::page::Faults faults(blocking::Client(nodes.endpoints, std::chrono::seconds(5)),
                                 std::bind_front(&DemoNodes::control, &nodes));
    const Value::List endpoints(nodes.endpoints.begin(), nodes.endpoints.end());
    out << to_json(Value::Map{{"endpoints", endpoints}, {"directory", nodes.directory.path}})
        << '\n'
        << std::flush;
    ScriptInput script;
    while (const std::optional<std::string> line = script.next_line()) {
        if (*line == "quit") return;
        out << to_json(outcome_of(faults, *line)) << '\n' << std::flush;
    }
}

}  // namespace raftbus::cli
