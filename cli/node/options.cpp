// SPDX-License-Identifier: MPL-2.0
#include "cli/node/options.hpp"

#include <fmt/format.h>
#include <sched.h>

#include <algorithm>
#include <set>

#include "cli/http/server.hpp"
#include "cli/node/history_option.hpp"
#include "client/endpoints.hpp"
#include "client/failure.hpp"

namespace raftbus::cli {
namespace {

constexpr Duration kSpinMax = 100ms;

// Where the setting came from, or how it would be given.
std::string where_of(const Options& options, std::string_view name) {
    const Setting* setting = options.find(name);
    return setting != nullptr ? setting->where : fmt::format("--{}", name);
}

[[noreturn]] void refuse_option(const Options& options, std::string_view name,
                                const std::string& reason, std::string next) {
    refuse(where_of(options, name), options.text(name), reason, std::move(next));
}

// Options that the reason names may come from a file or the environment: then it says so.
void refuse_fault(const Options& options, std::optional<OptionFault> fault) {
    if (!fault) return;
    for (const std::string_view name : fault->options) {
        const std::string flag = fmt::format("--{}", name);
        const std::size_t at = fault->reason.find(flag);
        if (at != std::string::npos)
            fault->reason.replace(at, flag.size(), where_of(options, name));
    }
    const auto given = std::ranges::find_if(
        fault->options, [&](std::string_view name) { return options.given(name); });
    refuse_option(options, given != fault->options.end() ? *given : fault->options.back(),
                  fault->reason, std::string(fault->next));
}

[[noreturn]] void refuse_missing(std::string_view name, std::string next) {
    throw Failure(Exit::refused, fmt::format("--{} is missing", name), std::move(next));
}

std::string checked_endpoint(const Options& options, std::string_view name, std::string fallback) {
    const Setting* setting = options.find(name);
    if (setting == nullptr) return fallback;
    // Others connect to --join, and to an address that has a --…-bind of its own, so they must be
    // reachable.
    const bool for_others = name == "join" || options.given(fmt::format("{}-bind", name));
    const auto endpoint =
        for_others ? parse_reachable(setting->value) : parse_endpoint(setting->value);
    if (!endpoint) {
        refuse(setting->where, setting->value, endpoint.error().message,
               fmt::format("use an address such as --{} tcp://127.0.0.1:PORT", name));
    }
    return endpoint->text();
}

NodeId node_id(const Options& options) {
    const auto id = options.number("id");
    if (!id) refuse_missing("id", "give this node's ID from --peers: --id 1");
    if (*id == 0 || *id > UINT32_MAX)
        refuse_option(options, "id", "must be from 1 to 4294967295", "");
    return NodeId(static_cast<std::uint32_t>(*id));
}

// After the endpoints.
void read_join(const Options& options, NodeSettings& settings) {
    const Setting* join = options.find("join");
    settings.learner = options.on("learner");
    settings.expect_existing = options.on("expect-existing");
    if (join == nullptr) {
        if (settings.learner)
            refuse_option(
                options, "learner", "needs --join",
                "give the client address of a node in the cluster: --join tcp://HOST:PORT");
        return;
    }
    if (options.given("peers")) {
        refuse_option(options, "join", "cannot be used together with --peers",
                      "--peers is only for the nodes that form a new cluster");
    }
    settings.join = checked_endpoint(options, "join", "");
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

void read_members(const Options& options, NodeSettings& settings) {
    const Setting* peers = options.find("peers");
    if (peers == nullptr) return;
    settings.members = parse_peers(peers->where, peers->value);
    const bool own = std::any_of(settings.members.begin(), settings.members.end(),
                                 [&](const Member& member) { return member.node == settings.id; });
    if (!own) {
        refuse(peers->where, peers->value,
               fmt::format("node {} ({}) is not in the list", settings.id.value,
                           where_of(options, "id")),
               "the list must contain every node, including this one");
    }
}

void read_endpoints(const Options& options, NodeSettings& settings) {
    settings.peer = checked_endpoint(options, "peer", "");
    settings.client = checked_endpoint(options, "client", default_client(settings.id));
    settings.trace = checked_endpoint(options, "trace", "");
    settings.peer_bind = checked_endpoint(options, "peer-bind", settings.peer);
    settings.client_bind = checked_endpoint(options, "client-bind", settings.client);
    settings.trace_bind = checked_endpoint(options, "trace-bind", settings.trace);
    if (!settings.trace_bind.empty() && settings.trace.empty())
        settings.trace = settings.trace_bind;
    if (settings.client.empty())
        refuse_missing("client", "give the client address: --client tcp://127.0.0.1:7238");
    std::string peer = settings.peer_bind;
    for (const Member& member : settings.members) {
        if (member.node == settings.id && peer.empty()) peer = member.peer;
    }
    if (settings.client_bind == settings.trace_bind) {
        refuse_option(options, "trace", "is the same address as --client",
                      "use a different port for each");
    }
    for (const std::string_view name : {"client", "trace"}) {
        if (!peer.empty() &&
            peer == (name == "client" ? settings.client_bind : settings.trace_bind)) {
            refuse_option(options, name, "is the same as this node's peer address",
                          "use a different port for each");
        }
    }
    settings.insecure_bind = options.on("insecure-bind");
}

// A recording has to fit into the queues of the trace port.
constexpr std::uint64_t kRecordingBytesMax = 256 << 20;

void read_security(const Options& options, NodeSettings& settings) {
    settings.keys = options.text("keys");
    settings.join_key = options.text("key-file");
    if (options.given("keys") && settings.keys.empty())
        refuse_option(options, "keys", "must be the path of a key file", "");
    if (options.given("key-file") && settings.keys.empty() && settings.join.empty())
        refuse_option(options, "key-file",
                      "is only used with --join, and does not secure this node",
                      "pass the node's own key file with --keys");
    if (options.given("peer-encryption") && settings.keys.empty())
        refuse_option(options, "peer-encryption", "needs --keys",
                      "create key files with raftbus keys init");
    const std::string step = options.text("peer-encryption");
    if (step == "allow") settings.peer_encryption = PeerEncryption::allow;
    if (step == "prefer") settings.peer_encryption = PeerEncryption::prefer;
    settings.plain_client = options.text("plain-client");
    if (!is_ipc(settings.plain_client))
        settings.plain_client = checked_endpoint(options, "plain-client", "");
    if (settings.plain_client == settings.client_bind)
        refuse_option(options, "plain-client", "is the same address as --client",
                      "use a different port for each");
    for (const auto& [name, limit] :
         {std::pair("connections-per-address-max", &settings.connections_per_address_max),
          std::pair("handshakes-per-second", &settings.handshakes_per_second)})
        *limit = options.number(name).value_or(settings.keys.empty() ? 0 : *limit);
}

void read_audit(const Options& options, AuditOptions& audit) {
    audit.directory = options.text("audit");
    audit.bytes_max = options.bytes("audit-bytes-max").value_or(audit.bytes_max);
    audit.keep = options.duration("audit-keep", 1s).value_or(audit.keep);
    if (audit.bytes_max < 4096)
        refuse_option(options, "audit-bytes-max", "must be at least 4KiB", "");
}

// "300ms-600ms"
void read_election_timeout(const Options& options, RaftOptions& raft) {
    const Setting* setting = options.find("election-timeout");
    if (setting == nullptr) return;
    const auto parts = split(setting->value, '-');
    const auto min = parts.size() == 2 ? duration_from(parts[0], 1ms) : std::nullopt;
    const auto max = parts.size() == 2 ? duration_from(parts[1], 1ms) : std::nullopt;
    if (!min || !max)
        refuse(setting->where, setting->value, "is not MIN-MAX", "use a range such as 300ms-600ms");
    raft.election_timeout_min = *min;
    raft.election_timeout_max = *max;
}

void read_raft(const Options& options, RaftOptions& raft) {
    raft.heartbeat = options.duration("heartbeat", 1ms).value_or(raft.heartbeat);
    read_election_timeout(options, raft);
    raft.lease = options.duration("lease-duration", 1ms);
    raft.clock_drift_percent = options.number("clock-drift").value_or(raft.clock_drift_percent);
    raft.fast_failover = options.given("fast-failover") ? options.text("fast-failover") == "on"
                                                        : raft.fast_failover && !raft.lease;
    const std::uint64_t priority = options.number("priority").value_or(raft.priority);
    raft.priority = static_cast<std::uint32_t>(std::min<std::uint64_t>(priority, UINT32_MAX));
    raft.snapshot_bytes_per_second =
        options.bytes("snapshot-rate").value_or(raft.snapshot_bytes_per_second);
    if (options.given("write-throttle"))
        raft.throttle.enabled = options.text("write-throttle") == "on";
    raft.storage_stall = options.duration("storage-stall", 1ms).value_or(raft.storage_stall);
    refuse_fault(options, fault_in(raft));
}

void read_limits(const Options& options, GatewayOptions& gateway) {
    gateway.key_bytes_max = options.bytes("key-bytes-max").value_or(gateway.key_bytes_max);
    gateway.value_bytes_max = options.bytes("value-bytes-max").value_or(gateway.value_bytes_max);
    gateway.requests_max = options.number("requests-max").value_or(gateway.requests_max);
    gateway.requests_per_client_max =
        options.number("requests-per-client-max").value_or(gateway.requests_per_client_max);
    gateway.bytes_max = options.bytes("requests-bytes-max").value_or(gateway.bytes_max);
    gateway.unread_bytes_max = options.bytes("unread-bytes-max").value_or(gateway.unread_bytes_max);
    gateway.unread_bytes_per_client_max =
        options.bytes("unread-bytes-per-client-max").value_or(gateway.unread_bytes_per_client_max);
    gateway.watches_max = options.number("watches-max").value_or(gateway.watches_max);
    gateway.watches_per_client_max =
        options.number("watches-per-client-max").value_or(gateway.watches_per_client_max);
    gateway.batch_bytes_max = options.bytes("batch-bytes-max").value_or(gateway.batch_bytes_max);
    gateway.scan_items_max = options.number("scan-items-max").value_or(gateway.scan_items_max);
    refuse_fault(options, fault_in(gateway));
}

void read_storage(const Options& options, NodeSettings& settings) {
    KvLayersOptions& state = settings.state;
    state.flush_bytes = options.bytes("flush-bytes").value_or(state.flush_bytes);
    state.replay_entries = options.number("flush-entries").value_or(state.replay_entries);
    LargeValueOptions& values = state.values;
    values.threshold = options.bytes("value-in-log").value_or(values.threshold);
    values.cache_bytes = options.bytes("value-cache-bytes").value_or(values.cache_bytes);
    values.index_bytes_max = options.bytes("value-index-bytes").value_or(values.index_bytes_max);
    values.collect_rate = options.bytes("collect-rate").value_or(values.collect_rate);
    if (const Setting* history = options.find("history")) state.history = history_from(*history);
    settings.gateway.history = state.history;
    settings.gateway.collect_rate = values.collect_rate;
    refuse_fault(options, fault_in(state));
    LogOptions& log = settings.log;
    log.segment_bytes = options.bytes("segment-bytes").value_or(log.segment_bytes);
    log.keep_bytes = options.bytes("log-keep-bytes").value_or(log.keep_bytes);
    log.keep_entries = options.number("log-keep-entries").value_or(log.keep_entries);
    refuse_fault(options, fault_in(log));
    values.fit(log.segment_bytes, state.flush_bytes);
    PosixDiskOptions& disk = settings.disk;
    disk.reserve_bytes = options.bytes("disk-reserve").value_or(disk.reserve_bytes);
    if (options.given("log-writes")) disk.direct_appends = options.text("log-writes") == "direct";
}

// "0,1,2"
std::vector<int> cpus_from(const Setting& setting) {
    cpu_set_t allowed;
    CPU_ZERO(&allowed);
    sched_getaffinity(0, sizeof allowed, &allowed);
    std::vector<int> cpus;
    for (const std::string& item : split(setting.value, ',')) {
        const auto cpu = number_from(item);
        if (!cpu) refuse(setting.where, setting.value, "is not N,N,…", "use a list such as 0,1,2");
        if (*cpu >= CPU_SETSIZE || !CPU_ISSET(*cpu, &allowed))
            refuse(setting.where, setting.value,
                   fmt::format("this process is not allowed to use CPU {}", *cpu),
                   "`taskset -pc $$` lists the allowed CPUs");
        cpus.push_back(static_cast<int>(*cpu));
    }
    return cpus;
}

void read_threads(const Options& options, ThreadOptions& threads) {
    const std::string scheduling = options.text("scheduling");
    if (scheduling == "batch") threads.scheduling = Scheduling::batch;
    if (scheduling == "normal") threads.scheduling = Scheduling::normal;
    threads.spin = options.duration("spin", 1us).value_or(threads.spin);
    if (threads.spin > kSpinMax)
        refuse_option(options, "spin", "must be at most 100ms",
                      "useful values are about one round trip, 50us to 500us");
    if (const Setting* cpus = options.find("cpus")) threads.cpus = cpus_from(*cpus);
}

}  // namespace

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

NodeSettings node_settings(const Options& options) {
    NodeSettings settings;
    settings.id = node_id(options);
    settings.data = options.text("data");
    if (settings.data.empty()) {
        refuse_missing(
            "data", fmt::format("give a directory for the node's data: --data ./raftbus-data/n{}",
                                settings.id.value));
    }
    if (const Setting* cluster = options.find("cluster")) {
        if (cluster->value.empty() ||
            cluster->value.find_first_of(" \t\r\n") != std::string::npos) {
            refuse(cluster->where, cluster->value, "must be one word", "");
        }
        settings.cluster = cluster->value;
    }
    read_members(options, settings);
    read_endpoints(options, settings);
    read_join(options, settings);
    read_security(options, settings);
    read_audit(options, settings.audit);
    settings.archive.directory = options.text("archive");
    settings.archive.keep = options.duration("archive-keep", 1s).value_or(settings.archive.keep);
    read_raft(options, settings.raft);
    settings.gateway.leases = settings.raft.lease.has_value();
    read_limits(options, settings.gateway);
    settings.connections_max = options.number("connections-max").value_or(settings.connections_max);
    if (settings.connections_max == 0)
        refuse_option(options, "connections-max", "must be at least 1", "");
    read_storage(options, settings);
    read_threads(options, settings.threads);
    settings.log_level = options.text("log-level", settings.log_level);
    settings.log_format = options.text("log-format", settings.log_format);
    settings.log_file = options.text("log-file");
    settings.http = http_endpoint(options);
    settings.slow_request =
        options.duration("slow-request", std::chrono::milliseconds(1)).value_or(Duration());
    settings.recording_bytes = options.bytes("recording-bytes").value_or(settings.recording_bytes);
    if (settings.recording_bytes > kRecordingBytesMax)
        refuse_option(options, "recording-bytes", "must be at most 256MiB", "");
    settings.record_values = options.bytes("record-values").value_or(0);
    settings.allow_faults = options.on("allow-faults");
    return settings;
}

std::optional<Endpoint> http_endpoint(const Options& options) {
    const Setting* setting = options.find("http");
    if (setting == nullptr) return std::nullopt;
    std::string address = setting->value;
    for (const std::string_view scheme : {"http://", "tcp://"})
        if (address.starts_with(scheme)) address.erase(0, scheme.size());
    const auto endpoint = parse_endpoint("tcp://" + address);
    if (!endpoint)
        refuse(setting->where, setting->value, "is not HOST:PORT",
               "use an address such as 127.0.0.1:7240");
    if (endpoint->kind == HostKind::ipv6)
        refuse(setting->where, setting->value,
               "is an IPv6 address, which the HTTP server does not support",
               "use an address such as 127.0.0.1:7240");
    if (!http::is_local_host(endpoint->host))
        refuse(setting->where, setting->value,
               "is not a loopback address, and the HTTP port has no authentication",
               "use an address such as 127.0.0.1:7240, behind a reverse proxy "
               "(docs/operations/monitoring.md)");
    return *endpoint;
}

std::vector<Member> parse_peers(const std::string& where, const std::string& text) {
    std::vector<Member> members;
    std::set<std::string> endpoints;
    for (const std::string& item : split(text, ',')) {
        const std::size_t equals = std::min(item.find('='), item.size());
        const auto id = number_from(item.substr(0, equals));
        if (!id || *id == 0 || *id > UINT32_MAX || equals == item.size()) {
            refuse(where, item, "is not N=tcp://host:port",
                   "use a list such as 1=tcp://127.0.0.1:7239,2=tcp://127.0.0.1:7249,…");
        }
        const auto endpoint = parse_reachable(item.substr(equals + 1));
        if (!endpoint)
            refuse(where, item, endpoint.error().message, "use the form N=tcp://host:port");
        const NodeId node(static_cast<std::uint32_t>(*id));
        for (const Member& member : members) {
            if (member.node == node)
                refuse(where, text, fmt::format("node {} is listed twice", *id),
                       "every node needs its own ID");
        }
        if (!endpoints.insert(endpoint->text()).second) {
            refuse(where, text, fmt::format("{} is listed twice", endpoint->text()),
                   "every node needs its own address");
        }
        members.push_back({.node = node, .peer = endpoint->text()});
    }
    if (members.empty())
        refuse(where, text, "contains no node", "use a list such as 1=tcp://127.0.0.1:7239,…");
    std::sort(members.begin(), members.end(),
              [](const Member& a, const Member& b) { return a.node < b.node; });
    return members;
}

std::string derived_cluster(const std::vector<Member>& members) {
    std::uint64_t hash = 0xcbf29ce484222325;  // FNV-1a
    for (const Member& member : members) {
        for (const char c : fmt::format("{}={},", member.node.value, member.peer)) {
            hash = (hash ^ static_cast<unsigned char>(c)) * 0x100000001b3;
        }
    }
    return fmt::format("{:016x}", hash);
}

std::string printed_config(const Options& options) {
    std::string text;
    for (const OptionSpec& spec : node_option_specs()) {
        if (!spec.from_surroundings || spec.name == "config") continue;
        const Setting* setting = options.find(spec.name);
        if (setting != nullptr) {
            text += fmt::format("{} = {}  # {}\n", spec.name, setting->value, setting->where);
        } else {
            text += fmt::format("# {} =  # {}\n", spec.name, spec.help);
        }
    }
    return text;
}

}  // namespace raftbus::cli
