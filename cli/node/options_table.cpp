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
        spec("id", "N", "this node's id: its number in --peers, or a new one with --join"),
        spec("data", "DIR", "directory for this node's log and state; created if missing"),
        spec("peers", "N=ENDPOINT,…",
             "ids of all nodes, and their addresses for each other; the same list on every node. "
             "It forms a new cluster; later on, only a change of this node's own address matters"),
        spec("join", "ENDPOINT",
             "client address of a node in the cluster to join; ignored once this node has joined"),
        spec("learner", "", "with --join: remain a learner, which does not vote"),
        spec("expect-existing", "",
             "refuse to start on an empty data directory: this node has run before"),
        spec("client", "ENDPOINT",
             fmt::format("address for clients (default {}, port +{} for each further id)",
                         default_client(NodeId(1)), kPortStride)),
        spec("trace", "ENDPOINT", "address where traces are published (default: no traces)"),
        spec("peer", "ENDPOINT",
             fmt::format("without --peers: address at which the other nodes reach this one "
                         "(default {}, port +{} for each further id); with --peers: same as "
                         "--peer-bind",
                         default_peer(NodeId(1)), kPortStride)),
        spec("peer-bind", "ENDPOINT",
             "address to listen on for peers, if they reach this node at another one"),
        spec("client-bind", "ENDPOINT", "address to listen on for clients (default: --client)"),
        spec("trace-bind", "ENDPOINT", "address to listen on for traces (default: --trace)"),
        spec(
            "http", "HOST:PORT",
            "loopback address for the page, /metrics, /livez, /readyz and /status (default: none)"),
        spec("cluster", "NAME", "the cluster's name, one word (default: derived from --peers)"),
        spec("keys", "FILE",
             "this node's file from raftbus keys init: encrypts all ports, and lets only known "
             "keys in"),
        spec("key-file", "FILE",
             "with --keys and --join: an operator's key to ask with (default RAFTBUS_KEY)"),
        spec("peer-encryption", "STEP",
             "with --keys: take all nodes of a running cluster through allow, then prefer, to "
             "require (default require)",
             "allow|prefer|require"),
        spec("plain-client", "ENDPOINT",
             "a further address for clients, who need no key there and may do everything but "
             "manage keys: ipc://PATH, or tcp:// while clients move to keys"),
        spec("audit", "DIR", "directory for files that tell who wrote what, beyond the log"),
        spec(
            "audit-bytes-max", "SIZE",
            "size of those files; the oldest are removed" + default_size(defaults.audit.bytes_max)),
        spec("audit-keep", "TIME",
             "age at which they are removed, for example 90d (default: none)"),
        spec("history", "LIMITS",
             "how far back keys can be read: a time (1h), revisions (100000), memory (512MiB), or "
             "several of these (default off)"),
        spec("archive", "DIR",
             "directory for files of all changes, by which a backup is restored to a later moment"),
        spec("archive-keep", "TIME",
             "age at which they are removed, for example 30d (default: none)"),
        spec("insecure-bind", "", "listen beyond loopback, without encryption or authentication"),
        spec("heartbeat", "TIME",
             "interval between a leader's heartbeats" + default_time(raft.heartbeat)),
        spec("election-timeout", "MIN-MAX",
             "how long a follower waits without hearing a leader before it campaigns: a random "
             "time in this range" +
                 by_default(time_option(raft.election_timeout_min) + "-" +
                            time_option(raft.election_timeout_max))),
        spec("lease-duration", "TIME",
             "length of leader leases, for lease reads; on all nodes or none (default: no leases)"),
        spec("clock-drift", "PERCENT",
             "with leases: how much a node's clock may run fast or slow" +
                 default_number(raft.clock_drift_percent)),
        spec("fast-failover", "on|off",
             fmt::format("campaign at once when the leader's connection breaks (default {}; off "
                         "with leases)",
                         raft.fast_failover ? "on" : "off"),
             "on|off"),
        spec("priority", "N",
             "preference for this node as leader: a leader with a lower priority hands over to it "
             "once it has been healthy for a while" +
                 default_number(raft.priority)),
        spec("key-bytes-max", "SIZE",
             "maximum size of a key" + default_size(gateway.key_bytes_max)),
        spec("value-bytes-max", "SIZE",
             "maximum size of a value" + default_size(gateway.value_bytes_max)),
        spec("requests-max", "N",
             "maximum requests in flight, of all clients" + default_number(gateway.requests_max)),
        spec("requests-per-client-max", "N",
             "the same, per connection" + default_number(gateway.requests_per_client_max)),
        spec("requests-bytes-max", "SIZE",
             "maximum size of requests in flight" + default_size(gateway.bytes_max)),
        spec("unread-bytes-max", "SIZE",
             "maximum size of replies that clients have not read yet" +
                 default_size(gateway.unread_bytes_max)),
        spec("unread-bytes-per-client-max", "SIZE",
             "the same, per connection" + default_size(gateway.unread_bytes_per_client_max)),
        spec("connections-max", "N",
             "maximum number of connected clients" + default_number(defaults.connections_max)),
        spec("connections-per-address-max", "N",
             fmt::format("the same, from one address; 0: no limit (default {}, without --keys 0)",
                         defaults.connections_per_address_max)),
        spec("handshakes-per-second", "N",
             fmt::format("new connections of clients from one address, and half of those from all; "
                         "0: no limit (default {}, without --keys 0)",
                         defaults.handshakes_per_second)),
        spec("watches-max", "N",
             "maximum number of watches, of all clients" + default_number(gateway.watches_max)),
        spec("watches-per-client-max", "N",
             "the same, per connection" + default_number(gateway.watches_per_client_max)),
        spec("batch-bytes-max", "SIZE",
             "maximum size of a batch of commands" + default_size(gateway.batch_bytes_max)),
        spec("scan-items-max", "N",
             "maximum number of items in a SCAN reply" + default_number(gateway.scan_items_max)),
        spec("flush-bytes", "SIZE",
             "changed state to keep in memory before it is flushed to disk" +
                 default_size(defaults.state.flush_bytes)),
        spec("flush-entries", "N",
             "log entries to apply before the state is flushed in any case" +
                 default_number(defaults.state.replay_entries)),
        spec("segment-bytes", "SIZE",
             "size of one file of the log" + default_size(defaults.log.segment_bytes)),
        spec("log-keep-bytes", "SIZE",
             "log to keep after a flush, for followers that are slightly behind" +
                 default_size(defaults.log.keep_bytes)),
        spec("log-keep-entries", "N",
             "the same, in entries; the lower of both limits applies" +
                 default_number(defaults.log.keep_entries)),
        spec("value-in-log", "SIZE",
             "values of this size or more stay where the log has written them; 0: none" +
                 default_size(defaults.state.values.threshold)),
        spec("value-cache-bytes", "SIZE",
             "memory for the large values that were written or read last" +
                 default_size(defaults.state.values.cache_bytes)),
        spec("value-index-bytes", "SIZE",
             "memory for the keys of large values; beyond it they are stored like small ones" +
                 default_size(defaults.state.values.index_bytes_max)),
        spec("collect-rate", "SIZE",
             "bytes per second that garbage collection may copy, plus twice what clients write" +
                 default_size(defaults.state.values.collect_rate)),
        spec("log-writes", "HOW",
             "direct: past the page cache where that is possible; cached: through it" +
                 by_default(defaults.disk.direct_appends ? "direct" : "cached"),
             "direct|cached"),
        spec("disk-reserve", "SIZE",
             "disk space held in reserve, so that a full disk stops only writes; a third more than "
             "--flush-bytes is enough" +
                 default_size(defaults.disk.reserve_bytes)),
        spec("snapshot-rate", "SIZE",
             "bytes per second when the state is sent to followers far behind" +
                 default_size(raft.snapshot_bytes_per_second)),
        spec("write-throttle", "on|off",
             "slow heavy loads of large values to half their speed while a follower or garbage "
             "collection is behind" +
                 by_default(raft.throttle.enabled ? "on" : "off"),
             "on|off"),
        spec("storage-stall", "TIME",
             "how long a leader waits for its disk before it hands over" +
                 default_time(raft.storage_stall)),
        spec("spin", "TIME",
             "how long idle threads poll before they sleep: lower latency, busy CPUs" +
                 default_time(defaults.threads.spin)),
        spec("scheduling", "HOW",
             "batch: threads that wake up let others finish, so each does more at a time; normal: "
             "they may preempt others; auto: batch, unless other programs keep the threads waiting "
             "(default auto)",
             "auto|batch|normal"),
        spec("cpus", "N,N,…",
             "processors for the main, storage and network thread, in this order (default: any)"),
        spec("log-level", "LEVEL",
             "lowest level to log: debug, info, warning or error" + by_default(defaults.log_level),
             "debug|info|warning|error"),
        spec("log-format", "FORMAT",
             "text, logfmt or json (default: text on a terminal, logfmt elsewhere)",
             "auto|text|logfmt|json"),
        spec("log-file", "FILE",
             "append the log to this file instead of stderr; SIGHUP opens it anew"),
        spec("slow-request", "TIME",
             "log requests that take this long, at least 1ms, with their path (default 0, which "
             "logs none)"),
        spec("recording-bytes", "SIZE",
             "memory for the recent past of the actors, for raftbus replay; 0: none (default "
             "48MiB)"),
        spec("record-values", "SIZE",
             "record all actors from the start, with keys and values, in values.rbt of --data, "
             "until it has this size; for raftbus replay; 0: none (default 0)"),
        spec("allow-faults", "",
             "let tracers cut this node's links and slow its disk, as raftbus demo does"),
        spec("config", "FILE", "INI file with any of these options, as name = value"),
        {.name = "print-config",
         .value = "",
         .help = "print every option with its value and its source, and exit"},
    };
}

}  // namespace

const std::vector<OptionSpec>& node_option_specs() {
    static const std::vector<OptionSpec> specs = with_defaults(NodeSettings());
    return specs;
}

}  // namespace raftbus::cli
