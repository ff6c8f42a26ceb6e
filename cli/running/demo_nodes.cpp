// SPDX-License-Identifier: MPL-2.0
#include "cli/running/demo_nodes.hpp"

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <thread>

#include "base/os/posix_calls.hpp"
#include "base/program/files.hpp"
#include "base/program/interrupt.hpp"
#include "base/program/options.hpp"
#include "clients/cpp/blocking/client.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::cli {
namespace {

using namespace std::chrono_literals;

constexpr auto kFormationTimeout = 20s;
constexpr auto kPollInterval = 20ms;

// A node that has not applied the cluster's first entries casts no vote, so the loss of the leader
// would stop the cluster. The last of those entries raises the cluster's version.
bool has_joined(const blocking::Answer& answer) {
    if (!answer.reply) return false;
    const Value& status = answer.reply->body;
    const Value::List& versions = status[Field::speaks].list();
    return !versions.empty() && versions.back().number() == status[Field::cluster_version].number();
}

std::string loopback_endpoint(std::uint16_t port) {
    return fmt::format("tcp://127.0.0.1:{}", port);
}

}  // namespace

DemoNodes::DemoNodes(std::vector<Ports> ports, std::vector<std::string> node_options)
    : ports_(std::move(ports)), node_options_(std::move(node_options)) {
    for (const Ports& one : ports_) {
        endpoints.push_back(loopback_endpoint(one.client));
        peers_ += fmt::format("{}{}={}", peers_.empty() ? "" : ",", endpoints.size(),
                              loopback_endpoint(one.peer));
    }
    for (std::uint64_t node = 1; node <= ports_.size(); ++node) start(node);
    blocking::Client client(endpoints, kFormationTimeout);
    const auto deadline = std::chrono::steady_clock::now() + kFormationTimeout;
    while (!std::ranges::all_of(client.ask_each(endpoints, client::Status{}, 1s), has_joined)) {
        if (std::chrono::steady_clock::now() > deadline)
            throw Failure(Exit::unreachable, "the nodes have not formed a cluster in time",
                          "run fewer programs beside them");
        std::this_thread::sleep_for(kPollInterval);
        throw_if_interrupted();
    }
}

void DemoNodes::control(const std::string& action, std::uint64_t node) {
    if (running_.contains(node) && (action == "kill" || !running_.at(node).runs()))
        running_.erase(node);
    if (action == "start" && !running_.contains(node)) start(node);
    if (action != "pause" && action != "resume") return;
    if (!running_.contains(node))
        throw Failure(Exit::refused, fmt::format("n{} is not running", node),
                      fmt::format("start {}", node));
    running_.at(node).signal(action == "pause" ? SIGSTOP : SIGCONT);
}

// Waits for the node's answer. The name tells it from another cluster's node at that port.
void DemoNodes::start(std::uint64_t node) {
    if (node > ports_.size())
        throw Failure(Exit::refused, fmt::format("n{} was not started by the demo", node));
    const std::string& endpoint = endpoints.at(node - 1);
    const std::string data = fmt::format("{}/n{}", directory.path, node), log = data + ".log";
    const std::string name = std::filesystem::path(directory.path).filename();
    const posix::Fd file(::open(log.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600));
    std::vector<std::string> command =
        split(fmt::format("node --id {} --cluster {} --peers {} --client {} --trace {} "
                          "--allow-faults --disk-reserve 0 --log-format text --data",
                          node, name, peers_, endpoint, loopback_endpoint(ports_[node - 1].trace)),
              ' ');
    command.insert(command.begin(), std::filesystem::read_symlink("/proc/self/exe"));
    command.push_back(data);
    command.append_range(node_options_);
    Child& child = running_.try_emplace(node, command, file.get(), false).first->second;
    for (blocking::Client client({endpoint}, 1s); child.runs();
         std::this_thread::sleep_for(kPollInterval)) {
        const auto reply = client.ask_each(client.endpoints(), client::Status{}, 1s)[0].reply;
        if (reply && reply->body[Field::cluster_name].text() == name) return;
    }
    throw Failure(Exit::refused,
                  fmt::format("n{} failed to start:\n{}", node, read_file(log, "its log", 1 << 20)),
                  "use --port to choose other ports");
}

}  // namespace raftbus::cli
