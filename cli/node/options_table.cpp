// SPDX-License-Identifier: MPL-2.0
// The options of `raftbus node` and their help texts, with the defaults that the code has.
#include <fmt/format.h>

#include <deque>

#include "cli/node/options.hpp"

namespace raftbus::cli {
namespace {

OptionSpec spec(std::string_view name, std::string_view value, std::string help,
                std::string_view choices = {}) {
    static std::deque<std::string> texts;  // the specs refer to them
    return {.name = name,
            .value = value,
            .help = texts.emplace_back(std::move(help)),
            .choices = choices,
            .from_surroundings = true};
}

std::string by_default(std::string_view value) {
    return fmt::format(" (default {})", value);
}

std::string default_number(std::uint64_t number) {
    return by_default(std::to_string(number));
}

// " (default 48MiB)"
std::string default_size(std::uint64_t bytes) {
    constexpr std::uint64_t kKiB = 1 << 10, kMiB = 1 << 20;
    if (bytes > 0 && bytes % kMiB == 0) return by_default(fmt::format("{}MiB", bytes / kMiB));
    if (bytes > 0 && bytes % kKiB == 0) return by_default(fmt::format("{}KiB", bytes / kKiB));
    return default_number(bytes);
}

// "50ms"
std::string time_option(Duration time) {
    if (time == 0s) return "0";
    if (time % 1s == 0s) return fmt::format("{}s", time / 1s);
    if (time % 1ms == 0ms) return fmt::format("{}ms", time / 1ms);
    return fmt::format("{}us", time / 1us);
}

std::string default_time(Duration time) {
    return by_default(time_option(time));
}

std::vector<OptionSpec> with_defaults(const NodeSettings& defaults) {
    const RaftOptions& raft = defaults.raft;
    const GatewayOptions& gateway = defaults.gateway;
    return {
        spec("id", "N", "this node's ID: its number in --peers, or an unused number with --join"),
        spec("data", "DIR", "directory for this node's Raft log and state; created if missing"),
        spec("peers", "N=ENDPOINT,…",
             "IDs and peer addresses of all nodes of a new cluster; use the same list on every "
             "node. After the first start, only a change to this node's own address has an effect"),
        spec("join", "ENDPOINT",
             "client address of a node in the cluster to join; ignored once this node has joined"),
        spec("learner", "", "with --join: remain a non-voting learner"),
        spec("expect-existing", "",
             "refuse to start if the data directory is empty; set this after the first start"),
        spec("client", "ENDPOINT",
             fmt::format("advertised client address (default {} for node 1; the port increases by "
                         "{} per ID)",
                         default_client(NodeId(1)), kPortStride)),
        spec("trace", "ENDPOINT",
             "advertised trace address, used by raftbus trace, top, log-level, debug and page "
             "(default: disabled)"),
        spec("peer", "ENDPOINT",
             fmt::format("without --peers: advertised peer address (default {} for node 1; the "
                         "port increases by {} per ID); with --peers: same as --peer-bind",
                         default_peer(NodeId(1)), kPortStride)),
        spec("peer-bind", "ENDPOINT",
             "address to listen on for peers (default: the advertised peer address)"),
        spec("client-bind", "ENDPOINT", "address to listen on for clients (default: --client)"),
        spec("trace-bind", "ENDPOINT", "address to listen on for traces (default: --trace)"),
        spec("http", "HOST:PORT",
             "loopback address for the web UI, /metrics, /livez, /readyz and /status (default: "
             "disabled)"),
        spec("cluster", "NAME", "cluster name, without spaces (default: derived from --peers)"),
        spec("keys", "FILE",
             "this node's key file from raftbus keys init; enables encryption and authentication "
             "on the peer, client and trace ports"),
        spec("key-file", "FILE",
             "with --keys and --join: an operator's key file, which authorizes the join (default "
             "RAFTBUS_KEY)"),
        spec("peer-encryption", "STEP",
             "with --keys: encryption of peer connections. To secure a running cluster, restart "
             "all nodes with allow, then prefer, then require (default require)",
             "allow|prefer|require"),
        spec("plain-client", "ENDPOINT",
             "additional client address without authentication, which permits everything except "
             "credential management: ipc://PATH, or tcp:// while clients migrate to credentials"),
        spec("audit", "DIR",
             "directory for audit files, which record who changed what and outlast log compaction "
             "(default: disabled)"),
        spec("audit-bytes-max", "SIZE",
             "maximum total size of the audit files; the oldest are deleted first" +
                 default_size(defaults.audit.bytes_max)),
        spec("audit-keep", "TIME",
             "how long to keep audit files, for example 90d (default: unlimited)"),
        spec("history", "LIMITS",
             "how much history to keep for reads at past revisions: a time (1h), a number of "
             "revisions (100000), a memory size (512MiB), or a comma-separated combination "
             "(default off)"),
        spec("archive", "DIR",
             "directory for an archive of all changes, used for point-in-time restore (default: "
             "disabled)"),
        spec("archive-keep", "TIME",
             "how long to keep archive files, for example 30d (default: unlimited)"),
        spec("insecure-bind", "",
             "allow listening on non-loopback addresses without encryption or authentication"),
        spec("heartbeat", "TIME",
             "interval between the leader's heartbeats; must be less than half of the minimum "
             "election timeout" +
                 default_time(raft.heartbeat)),
        spec("election-timeout", "MIN-MAX",
             "time without contact from the leader after which a follower starts an election, "
             "chosen randomly from this range" +
                 by_default(time_option(raft.election_timeout_min) + "-" +
                            time_option(raft.election_timeout_max))),
        spec("lease-duration", "TIME",
             "duration of leader leases, which enable lease reads; set it on all nodes or on none "
             "(default: disabled)"),
        spec("clock-drift", "PERCENT",
             "with leader leases: maximum clock drift of a node, in percent" +
                 default_number(raft.clock_drift_percent)),
        spec("fast-failover", "on|off",
             fmt::format("start an election as soon as the connection to the leader breaks "
                         "(default {}; off with leader leases)",
                         raft.fast_failover ? "on" : "off"),
             "on|off"),
        spec("priority", "N",
             "leader priority; a leader transfers leadership to a node with a higher priority once "
             "that node has been healthy for 10 election timeouts" +
                 default_number(raft.priority)),
        spec("key-bytes-max", "SIZE",
             "maximum size of a key" + default_size(gateway.key_bytes_max)),
        spec("value-bytes-max", "SIZE",
             "maximum size of a value" + default_size(gateway.value_bytes_max)),
        spec("requests-max", "N",
             "maximum number of requests in flight from all clients" +
                 default_number(gateway.requests_max)),
        spec("requests-per-client-max", "N",
             "maximum number of requests in flight per connection" +
                 default_number(gateway.requests_per_client_max)),
        spec("requests-bytes-max", "SIZE",
             "maximum total size of requests in flight" + default_size(gateway.bytes_max)),
        spec("unread-bytes-max", "SIZE",
             "maximum total size of replies that clients have not yet read" +
                 default_size(gateway.unread_bytes_max)),
        spec("unread-bytes-per-client-max", "SIZE",
             "maximum size of unread replies per connection" +
                 default_size(gateway.unread_bytes_per_client_max)),
        spec("connections-max", "N",
             "maximum number of client connections" + default_number(defaults.connections_max)),
        spec("connections-per-address-max", "N",
             fmt::format("maximum number of client connections from one IP address; 0 means "
                         "unlimited (default {}, without --keys 0)",
                         defaults.connections_per_address_max)),
        spec(
            "handshakes-per-second", "N",
            fmt::format(
                "maximum new client connections per second from one IP address; all addresses "
                "together may make twice as many; 0 means unlimited (default {}, without --keys 0)",
                defaults.handshakes_per_second)),
        spec("watches-max", "N",
             "maximum number of watches from all clients" + default_number(gateway.watches_max)),
        spec("watches-per-client-max", "N",
             "maximum number of watches per connection" +
                 default_number(gateway.watches_per_client_max)),
        spec("batch-bytes-max", "SIZE",
             "maximum size of a batch of commands" + default_size(gateway.batch_bytes_max)),
        spec("scan-items-max", "N",
             "maximum number of items in a SCAN reply" + default_number(gateway.scan_items_max)),
        spec("flush-bytes", "SIZE",
             "flush the state to disk when this much changed data is in memory" +
                 default_size(defaults.state.flush_bytes)),
        spec("flush-entries", "N",
             "flush the state to disk after this many applied log entries" +
                 default_number(defaults.state.replay_entries)),
        spec("segment-bytes", "SIZE",
             "size of one Raft log segment file" + default_size(defaults.log.segment_bytes)),
        spec("log-keep-bytes", "SIZE",
             "size of the Raft log to retain after a flush, so that lagging followers do not need "
             "a snapshot" +
                 default_size(defaults.log.keep_bytes)),
        spec("log-keep-entries", "N",
             "number of log entries to retain after a flush; the lower of this limit and "
             "--log-keep-bytes applies" +
                 default_number(defaults.log.keep_entries)),
        spec("value-in-log", "SIZE",
             "minimum size of a large value, which stays in its log segment instead of being "
             "copied into the state; 0 disables this" +
                 default_size(defaults.state.values.threshold)),
        spec("value-cache-bytes", "SIZE",
             "size of the cache for recently written or read large values" +
                 default_size(defaults.state.values.cache_bytes)),
        spec("value-index-bytes", "SIZE",
             "memory for the index of large values; when the index is full, large values are "
             "stored like small ones" +
                 default_size(defaults.state.values.index_bytes_max)),
        spec("collect-rate", "SIZE",
             "bytes per second that garbage collection may copy, in addition to twice the clients' "
             "write rate" +
                 default_size(defaults.state.values.collect_rate)),
        spec("log-writes", "HOW",
             "how to write the Raft log: direct bypasses the page cache where possible, and cached "
             "uses it" +
                 by_default(defaults.disk.direct_appends ? "direct" : "cached"),
             "direct|cached"),
        spec("disk-reserve", "SIZE",
             "disk space to reserve so that a full disk stops only writes; 4/3 of --flush-bytes is "
             "enough" +
                 default_size(defaults.disk.reserve_bytes)),
        spec("snapshot-rate", "SIZE",
             "maximum bytes per second for sending snapshots to followers" +
                 default_size(raft.snapshot_bytes_per_second)),
        spec("write-throttle", "on|off",
             "halve the rate of heavy large-value writes while a follower or garbage collection is "
             "behind" +
                 by_default(raft.throttle.enabled ? "on" : "off"),
             "on|off"),
        spec("storage-stall", "TIME",
             "how long a leader waits for a stalled disk before it transfers leadership" +
                 default_time(raft.storage_stall)),
        spec("spin", "TIME",
             "how long idle threads poll before they sleep; reduces latency but uses more CPU" +
                 default_time(defaults.threads.spin)),
        spec("scheduling", "HOW",
             "thread scheduling policy: batch (waking threads do not preempt others, which "
             "increases batching), normal, or auto (batch unless other processes delay the "
             "threads) (default auto)",
             "auto|batch|normal"),
        spec("cpus", "N,N,…",
             "CPUs to pin the main, storage and network threads to, in that order (default: any)"),
        spec("log-level", "LEVEL",
             "minimum level of the server log: debug, info, warning or error" +
                 by_default(defaults.log_level),
             "debug|info|warning|error"),
        spec("log-format", "FORMAT",
             "server log format: text, logfmt or json (default: text on a terminal, otherwise "
             "logfmt)",
             "auto|text|logfmt|json"),
        spec("log-file", "FILE",
             "append the server log to this file instead of stderr; SIGHUP reopens the file"),
        spec("slow-request", "TIME",
             "log requests that take at least this long (minimum 1ms), with their path; 0 disables "
             "this (default 0)"),
        spec("recording-bytes", "SIZE",
             "memory for recording the actors' recent activity for raftbus replay; 0 disables "
             "recording (default 48MiB)"),
        spec("record-values", "SIZE",
             "record all actors from startup, including keys and values, in values.rbt in the data "
             "directory, up to this size; for raftbus replay; 0 disables this (default 0)"),
        spec("allow-faults", "",
             "allow trace clients to inject network and disk faults, as raftbus demo does"),
        spec("config", "FILE",
             "configuration file that sets any of these options as name = value lines"),
        {.name = "print-config",
         .value = "",
         .help = "print the value and source of every option, and exit"},
    };
}

}  // namespace

const std::vector<OptionSpec>& node_option_specs() {
    static const std::vector<OptionSpec> specs = with_defaults(NodeSettings());
    return specs;
}

}  // namespace raftbus::cli
