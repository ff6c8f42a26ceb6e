// SPDX-License-Identifier: MPL-2.0
#include "node/startup/actor_options.hpp"

#include <algorithm>

#include "base/program/ids.hpp"
#include "clients/cpp/core/endpoints.hpp"
#include "node/config/memory_budget.hpp"
#include "node/startup/file_budget.hpp"

namespace raftbus::node {
namespace {

constexpr std::string_view kAdviceOnPasswords = "start the node with raftbus etcd, or with --keys";

// Returns the election timeout as a measure of the network. A leader lease lengthens that timeout,
// however fast the network is.
Duration network_timeout(const RaftOptions& raft) {
    constexpr Duration kTimeoutMaxWithLease = 1s;
    const Duration timeout = raft.election_timeout_min;
    return raft.lease ? std::min(timeout, kTimeoutMaxWithLease) : timeout;
}

// Returns true if a TCP port accepts clients without authentication.
bool has_open_ports(const NodeSettings& settings, const NodeData& data) {
    const auto is_tcp = [](const std::string& bind) { return bind.find("tcp://") != bind.npos; };
    if (data.keys) return is_tcp(settings.plain_client);
    return is_tcp(settings.client_bind) || is_tcp(settings.trace_bind);
}

bool withholds_traces(const NodeSettings& settings, const NodeData& data) {
    return !data.keys && has_open_ports(settings, data) &&
           data.state->keyring().accounts().required;
}

void warn_of_open_ports(const NodeSettings& settings, const NodeData& data, spdlog::logger& log) {
    const auth::Keyring& keyring = data.state->keyring();
    if (has_open_ports(settings, data) && keyring.accounts().required)
        log.warn(
            "this cluster requires passwords, so ports without authentication serve neither data "
            "nor traces; {}",
            kAdviceOnPasswords);
}

}  // namespace

RaftOptions raft_options_for(const NodeSettings& settings, const NodeData& data) {
    RaftOptions raft = settings.raft;
    raft.versions = data.versions;
    raft.members = data.identity.members;
    raft.rejoin_at = data.identity.rejoin_at;
    raft.disk = data.identity.disk;
    raft.repair_advice = settings.repair_advice;
    return raft;
}

recording::MachineOptions machine_options_for(const NodeSettings& settings, const NodeData& data) {
    recording::MachineOptions machine{settings.state, data.log->recovered().last};
    machine.answer_bytes_max = MemoryBudget(settings.memory).buffer_bytes(machine.answer_bytes_max);
    machine.repair_advice = settings.repair_advice;
    return machine;
}

GatewayOptions gateway_options_for(const NodeSettings& settings, const NodeData& data,
                                   const Ports& ports, const NodeConfig& bus) {
    GatewayOptions gateway = settings.gateway;
    gateway.read_patience = std::max(gateway.read_patience, network_timeout(settings.raft) / 3);
    gateway.cluster = data.identity.cluster;
    gateway.version = RAFTBUS_VERSION;
    gateway.versions = data.versions;
    if (settings.state.machine) gateway.machine_version = settings.state.machine->version;
    gateway.client = reachable(settings.client, data.address.at);
    gateway.trace =
        withholds_traces(settings, data) ? "" : reachable(settings.trace, data.address.at);
    for (const auto& port : ports) port->advertise(gateway, data.address.at);
    gateway.life = bus.life.value();
    gateway.security = bus.security();
    gateway.open_ports = has_open_ports(settings, data);
    if (data.keys) gateway.keys = data.keys->file.founding;
    if (data.address.news)
        gateway.moved =
            Member{.node = settings.id, .peer = data.address.at, .client = data.address.client};
    return gateway;
}

NodeConfig bus_config_for(const NodeSettings& settings, const NodeData& data, const Ports& ports,
                          const NodeHooks& hooks, std::shared_ptr<spdlog::logger> log) {
    warn_of_open_ports(settings, data, *log);
    NodeConfig config;
    config.id = settings.id;
    config.cluster = data.identity.cluster;
    config.members = data.identity.members;
    for (Member& member : config.members)
        if (member.node == settings.id) member.peer = data.address.at;
    config.moved = data.address.news;
    config.listed = settings.members;
    config.versions = data.versions;
    config.disk = data.identity.disk;
    config.peer_binds = {settings.peer_bind.empty() ? data.address.at : settings.peer_bind};
    config.client_bind = settings.client_bind;
    config.trace_bind = withholds_traces(settings, data) ? "" : settings.trace_bind;
    config.insecure_bind = settings.insecure_bind;
    config.plain_client_bind = settings.plain_client;
    config.keys = data.keys;
    config.advice_on_passwords = kAdviceOnPasswords;
    config.client_port = MemoryBudget(settings.memory).client_port();
    config.client_port.connections_per_address_max = settings.connections_per_address_max;
    config.client_port.handshakes_per_second = settings.handshakes_per_second;
    config.threads = settings.threads;
    config.link = link_options_for(network_timeout(settings.raft), /*tunnelled=*/false);
    if (settings.state.machine) {
        config.layout = layout_for_machine();
        config.stop_machine_limit = 10min;
        config.state_failure_delay = std::max<Duration>(1s, 3 * settings.raft.heartbeat);
    }
    const std::size_t members = data.identity.members.size();
    std::uint64_t program_files = hooks.files_max ? hooks.files_max(members) : 0;
    for (const auto& port : ports) program_files += port->files_max(members);
    const ClientFiles files = files_for_clients(settings, members, program_files, *log);
    config.client_port.connections_max = files.connections;
    config.client_port.accepted_max = files.accepted;
    config.peer_connections_max = 2 * members + other_connections_max();
    config.trace_connections_max = other_connections_max();
    config.life = 1 + draw_id() % UINT16_MAX;  // distinguishes processes in request ids
    config.logger = std::move(log);
    if (hooks.configure_bus) hooks.configure_bus(config);
    return config;
}

}  // namespace raftbus::node
