// SPDX-License-Identifier: MPL-2.0
#include "node/config/options.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <filesystem>

#include "base/fnv.hpp"
#include "base/program/failure.hpp"
#include "clients/cpp/blocking/key_files.hpp"
#include "clients/cpp/core/endpoints.hpp"
#include "messages/auth/curve.hpp"
#include "messages/peers/machine_cluster.hpp"
#include "node/config/memory_budget.hpp"
#include "node/config/port_rules.hpp"
#include "node/config/table.hpp"
#include "node/config/timing.hpp"

namespace raftbus::node {
namespace {

using OptionName = node_config::Name;

bool is_given(const Options& options, OptionName name) {
    return options.given(name.text);
}

// Where the setting came from, or how it would be given.
std::string where_of(const Options& options, std::string_view name) {
    const Setting* setting = options.find(name);
    return setting != nullptr ? setting->where : fmt::format("--{}", name);
}

[[noreturn]] void refuse_option(const Options& options, OptionName name, const std::string& reason,
                                std::string next = {}) {
    refuse(where_of(options, name.text), options.text(name.text), reason, std::move(next));
}

// Options that the reason names may come from a file or the environment: then it says so.
void refuse_fault(const Options& options, std::optional<OptionFault> fault) {
    if (!fault) return;
    for (const std::string_view name : fault->options) {
        const std::string flag = fmt::format("--{}", name);
        for (std::string* text : {&fault->reason, &fault->next})
            if (const std::size_t at = text->find(flag); at != std::string::npos)
                text->replace(at, flag.size(), where_of(options, name));
    }
    const auto given = std::ranges::find_if(
        fault->options, [&](std::string_view name) { return options.given(name); });
    const std::string_view name = given != fault->options.end() ? *given : fault->options.back();
    refuse(where_of(options, name), options.text(name), fault->reason, fault->next);
}

[[noreturn]] void refuse_missing(OptionName name, std::string next) {
    throw Failure(Exit::refused, fmt::format("--{} is missing", name.text), std::move(next));
}

// Other processes connect to this address, so it must not be a wildcard.
void require_reachable(const Options& options, OptionName name, const std::string& address) {
    if (address.empty()) return;
    if (const auto endpoint = parse_reachable(address); !endpoint)
        refuse_option(options, name, endpoint.error().message,
                      fmt::format("use an address such as --{} tcp://127.0.0.1:PORT", name.text));
}

void check_identity(const Options& options, const NodeSettings& settings) {
    if (!settings.id) refuse_missing("id", "give this node's ID from --peers: --id 1");
    if (settings.data.empty())
        refuse_missing(
            "data", fmt::format("give a directory for the node's data: --data ./raftbus-data/n{}",
                                settings.id.value));
    if (!settings.members.empty() &&
        !std::ranges::contains(settings.members, settings.id, &Member::node))
        refuse_option(options, "peers",
                      fmt::format("node {} ({}) is not in the list", settings.id.value,
                                  where_of(options, OptionName("id").text)),
                      options.find("id")->value == "hostname"
                          ? "the ID is the number at the end of the host's name, plus one"
                          : "the list must contain every node, including this one");
}

// An advertised address is also the address to listen on, unless its --…-bind is given.
void complete_addresses(const Options& options, NodeSettings& settings) {
    if (settings.client.empty()) settings.client = default_client(settings.id);
    if (settings.client.empty())
        refuse_missing("client", "give the client address: --client tcp://127.0.0.1:7238");
    const auto complete = [&](OptionName name, const std::string& advertised, std::string& bind) {
        if (bind.empty())
            bind = advertised;
        else
            require_reachable(options, name, advertised);
    };
    complete("peer", settings.peer, settings.peer_bind);
    complete("client", settings.client, settings.client_bind);
    complete("trace", settings.trace, settings.trace_bind);
    if (settings.trace.empty()) settings.trace = settings.trace_bind;
}

void check_distinct_ports(const Options& options, const NodeSettings& settings) {
    constexpr const char* kNext = "use a different port for each";
    if (settings.trace_bind == settings.client_bind)
        refuse_option(options, "trace", "is the same address as --client", kNext);
    if (settings.plain_client == settings.client_bind)
        refuse_option(options, "plain-client", "is the same address as --client", kNext);
    const std::string peer = configured_peer_bind(settings);
    if (peer == settings.client_bind)
        refuse_option(options, "client", "is the same as this node's peer address", kNext);
    if (!peer.empty() && peer == settings.trace_bind)
        refuse_option(options, "trace", "is the same as this node's peer address", kNext);
}

void complete_join(const Options& options, NodeSettings& settings) {
    if (settings.join.empty()) {
        if (settings.learner && settings.discovery.name.empty())
            refuse_option(
                options, "learner", "needs --join",
                "give the client address of a node in the cluster: --join tcp://HOST:PORT");
        return;
    }
    if (is_given(options, "peers")) {
        refuse_option(options, "join", "cannot be used together with --peers",
                      "--peers is only for the nodes that form a new cluster");
    }
    require_reachable(options, "join", settings.join);
    if (settings.peer.empty()) settings.peer = default_peer(settings.id);
    if (settings.peer.empty())
        refuse_missing("peer",
                       "give the address at which the other nodes reach this one: --peer "
                       "tcp://127.0.0.1:7269");
    if (settings.peer_bind.empty()) settings.peer_bind = settings.peer;
    if (parse_endpoint(settings.peer)->kind == HostKind::any)
        refuse_option(options, "peer",
                      "is not an address at which the other nodes can reach this one",
                      "use an address such as --peer tcp://10.0.0.4:7239; set the listen address "
                      "with --peer-bind");
}

void check_discovery(const Options& options, const NodeSettings& settings) {
    if (settings.discovery.name.empty()) {
        if (is_given(options, "initial-nodes"))
            refuse_option(options, "initial-nodes", "needs --discover", "add or remove the option");
    } else if (is_given(options, "peers") || is_given(options, "join") ||
               is_given(options, "peer")) {
        refuse_option(options, "discover", "cannot be used together with --peers, --join or --peer",
                      "the SRV records give the peer addresses; use --peer-bind to choose where "
                      "the node listens");
    } else if (settings.learner && settings.id.value <= settings.discovery.initial_nodes) {
        refuse_option(options, "learner", "does not apply to the nodes that form the cluster",
                      "use it only on nodes whose ID is above --initial-nodes");
    }
}

void check_backups(const Options& options, const NodeSettings& settings) {
    for (const OptionName name : {OptionName("backup-every"), OptionName("backup-keep")})
        if (settings.backups.directory.empty() && is_given(options, name))
            refuse_option(options, name, "needs --backup-dir", "name a directory for the backups");
}

void complete_security(const Options& options, NodeSettings& settings) {
    if (std::error_code error; std::filesystem::is_directory(settings.keys, error))
        settings.keys =
            std::filesystem::path(settings.keys) / fmt::format("n{}.key", settings.id.value);
    if (!settings.keys.empty()) return;
    if (is_given(options, "keys")) refuse_option(options, "keys", "must be the path of a key file");
    if (is_given(options, "key-file") && settings.join.empty())
        refuse_option(options, "key-file",
                      "is only used with --join, and does not secure this node",
                      "pass the node's own key file with --keys");
    if (!settings.invitation.empty())
        refuse_option(options, "invitation", "needs --keys",
                      "add the path at which the node creates its key file");
    if (is_given(options, "peer-encryption"))
        refuse_option(options, "peer-encryption", "needs --keys",
                      "create key files with raftbus keys init");
    if (!is_given(options, "connections-per-address-max")) settings.connections_per_address_max = 0;
    if (!is_given(options, "handshakes-per-second")) settings.handshakes_per_second = 0;
}

void complete_memory(const Options& options, NodeSettings& settings, const HostMemory& host) {
    if (!is_given(options, "memory"))
        settings.memory = MemoryBudget::default_bytes(host);
    else if (settings.memory < MemoryBudget::kBytesMin)
        refuse_option(
            options, "memory",
            fmt::format("is too small: a node's caches and buffers need at least {}MiB",
                        MemoryBudget::kBytesMin >> 20),
            "give a larger size with its unit, such as --memory 1GiB, or omit the option");
    MemoryBudget(settings.memory).apply(settings, options, host);
}

// A difference in these options is safe, but makes the cluster's behaviour depend on its leader.
std::vector<client::CommonOption> common_options_of(NodeSettings& settings) {
    const std::optional<Duration>& lease = settings.raft.lease;
    std::vector<client::CommonOption> common{
        {"election-timeout", node_config::show_election_timeout(settings)},
        {"lease-duration", lease ? node_config::time_text(*lease) : "off"}};
    if (!settings.discovery.name.empty())
        common.push_back({"initial-nodes", std::to_string(settings.discovery.initial_nodes)});
    return common;
}

// Copies the values that several actors need, and checks the actors' own preconditions.
void complete_actors(const Options& options, NodeSettings& settings) {
    derive_timing(options, settings);
    settings.gateway.leases = settings.raft.lease.has_value();
    settings.gateway.common_options = common_options_of(settings);
    settings.gateway.history = settings.state.history;
    settings.gateway.collect_rate = settings.state.values.collect_rate;
    refuse_fault(options, fault_in(settings.raft));
    refuse_fault(options, fault_in(settings.gateway));
    settings.state.values.fit(settings.log.segment_bytes, settings.state.flush_bytes);
}

NodeSettings read_rows(const Options& options) {
    NodeSettings settings;
    for (const node_config::Row& row : node_config::kRows)
        if (const Setting* setting = options.find(row.name)) read_row(row, *setting, settings);
    return settings;
}

// All hosts can then share one configuration. Its `peers` do not concern a node that joined later.
void take_id_from_key_file(NodeSettings& settings) {
    if (settings.id || settings.keys.empty()) return;
    std::error_code error;
    if (std::filesystem::is_directory(settings.keys, error)) return;
    if (!settings.invitation.empty() && !is_invited(settings) &&
        !std::filesystem::exists(settings.keys, error) && !error)
        throw Failure(Exit::refused,
                      fmt::format("neither the key file {} nor the invitation {} exists",
                                  settings.keys, settings.invitation),
                      "to join a running cluster, copy the file from raftbus members invite; to "
                      "form a new one, install this node's file from raftbus keys init");
    settings.id = is_invited(settings) ? or_refuse(read_invitation(settings.invitation)).node
                                       : node_keys_in(settings.keys).node;
    if (!std::ranges::contains(settings.members, settings.id, &Member::node))
        settings.members.clear();
}

NodeSettings apply_rules(const Options& options, NodeSettings settings, const HostMemory& host) {
    check_identity(options, settings);
    complete_addresses(options, settings);
    check_distinct_ports(options, settings);
    check_discovery(options, settings);
    complete_join(options, settings);
    check_backups(options, settings);
    complete_security(options, settings);
    check_http_settings(settings);
    complete_memory(options, settings, host);
    complete_actors(options, settings);
    return settings;
}

}  // namespace

const std::vector<OptionSpec>& node_option_specs() {
    static std::deque<std::string> help_texts;  // The specs refer to these texts.
    static const std::vector<OptionSpec> specs = [] {
        std::vector<OptionSpec> all;
        for (const node_config::Row& row : node_config::kRows)
            all.push_back(spec_for(row, help_texts.emplace_back(help_text(row))));
        all.push_back(
            {.name = "config",
             .value = "FILE",
             .help = "configuration file that sets any of these options as name = value lines",
             .from_surroundings = true});
        all.push_back(
            {.name = "print-config",
             .help =
                 "check the configuration, print the value and source of every option, and exit"});
        all.push_back(
            {.name = "print-example",
             .help = "print an example configuration file that describes every option, and exit"});
        return all;
    }();
    return specs;
}

bool is_reloadable(std::string_view name) {
    const auto* row = std::ranges::find(node_config::kRows, name, &node_config::Row::name);
    return row != std::end(node_config::kRows) && row->reloads;
}

std::string default_client(NodeId id) {
    const std::uint64_t port = kClientPort + kPortStride * (id.value - 1);
    return port > UINT16_MAX ? std::string{}
                             : Endpoint{"127.0.0.1", static_cast<std::uint16_t>(port)}.text();
}

std::string default_peer(NodeId id) {
    const auto client = parse_endpoint(default_client(id));
    return client ? Endpoint{client->host, static_cast<std::uint16_t>(client->port + 1)}.text()
                  : std::string{};
}

bool is_invited(const NodeSettings& settings) {
    std::error_code unknown;  // Reading the key file reports it.
    return std::filesystem::exists(settings.invitation, unknown) &&
           !std::filesystem::exists(settings.keys, unknown) && !unknown;
}

std::string configured_peer_bind(const NodeSettings& settings) {
    const auto self = std::ranges::find(settings.members, settings.id, &Member::node);
    return settings.peer_bind.empty() && self != settings.members.end() ? self->peer
                                                                        : settings.peer_bind;
}

std::string memory_warning(const NodeSettings& settings, const HostMemory& host) {
    if (settings.memory <= host.limit) return {};
    return fmt::format(
        "the memory budget is {} MiB, but the machine, the control group or ulimit -d allows only "
        "{} MiB, so the node may run out of memory; {}",
        settings.memory >> 20, host.limit >> 20,
        host.limit < MemoryBudget::kBytesMin ? "give the node more memory" : "lower --memory");
}

NodeSettings node_settings(const Options& options, const HostMemory& host) {
    NodeSettings settings = read_rows(options);
    take_id_from_key_file(settings);
    settings = apply_rules(options, std::move(settings), host);
    check_etcd_settings(settings);
    return settings;
}

void use_machine(NodeSettings& settings, const MachineType* machine) {
    settings.state.machine = machine;
    if (settings.cluster)
        settings.cluster = cluster_with_machine(settings.machine_name(), *settings.cluster);
}

NodeSettings partial_node_settings(const Options& options) {
    NodeSettings settings = read_rows(options);
    if (!settings.id) settings.id = settings.members.empty() ? NodeId(1) : settings.members[0].node;
    if (settings.data.empty()) settings.data = "DIR";
    return apply_rules(options, std::move(settings), host_memory());
}

std::string derived_cluster(const std::vector<Member>& members) {
    std::string text;
    for (const Member& member : members)
        text += fmt::format("{}={},", member.node.value, member.peer);
    return fmt::format("{:016x}", fnv1a(text));
}

}  // namespace raftbus::node
