// SPDX-License-Identifier: MPL-2.0
// table: the options of `raftbus node`, one row for each.
//
// Parsing, range checks, the help, the reference page and the example file follow from these rows.
// Rules that involve several options are in node/config/options.cpp.
#pragma once

#include <algorithm>

#include "node/config/parsers.hpp"
#include "node/config/row.hpp"
#include "storage/log/format.hpp"

namespace raftbus::node::node_config {

// A recording has to fit into the queues of the trace port.
inline constexpr std::uint64_t kRecordingBytesMax = 256 << 20;

inline constexpr Row kRows[] = {
    {.name = "id",
     .kind = Custom{"N", read_id},
     .help = "this node's ID: its number in --peers, or an unused number with --join. The word "
             "hostname takes the number at the end of the host's name, plus one (default: the "
             "node of the --keys file, or of the --invitation)",
     .example = "1",
     .enabled = true,
     .section = "identity"},
    {.name = "data",
     .kind = Path{RAFTBUS_AT(data), "DIR"},
     .help = "directory for this node's Raft log and state; created if missing",
     .example = "/var/lib/raftbus",
     .enabled = true},
    {.name = "peers",
     .kind = Custom{"N=ENDPOINT,…", read_peers},
     .help = "IDs and peer addresses of all nodes of a new cluster; use the same list on every "
             "node. After the first start, only a change to this node's own address has an effect",
     .example = "1=tcp://127.0.0.1:7239,2=tcp://127.0.0.1:7249,3=tcp://127.0.0.1:7259",
     .enabled = true,
     .note = "Use ports below 32768, outside the ephemeral range."},
    {.name = "join",
     .kind = Address{RAFTBUS_AT(join)},
     .help = "client address of a node in the cluster to join; ignored once this node has joined",
     .example = "tcp://127.0.0.1:7238"},
    {.name = "discover",
     .kind = Custom{.placeholder = "NAME", .read = read_discover, .free_text = true},
     .help = "instead of --peers and --join: DNS name whose SRV records list the nodes' peer "
             "addresses; the host of node N has a name that ends in N minus one. Used only at the "
             "first start",
     .example = "_peer._tcp.raftbus.example.org"},
    {.name = "initial-nodes",
     .kind = Count{RAFTBUS_AT(discovery.initial_nodes), 1, 64},
     .help = "with --discover: the nodes up to this ID form the cluster, and the others join it; "
             "use the same number on every node, and never change it"},
    {.name = "learner",
     .kind = Switch{RAFTBUS_AT(learner)},
     .help = "with --join: remain a non-voting learner"},
    {.name = "expect-existing",
     .kind = Switch{RAFTBUS_AT(expect_existing)},
     .help = "refuse to start if the data directory is empty; set this after the first start"},
    {.name = "found-with-quorum",
     .kind = Switch{RAFTBUS_AT(raft.found_with_quorum)},
     .help = "found a new cluster even if only a majority of --peers answers",
     .note = "Use it for the first start only: nodes that have lost their data would found an "
             "empty cluster."},
    {.name = "accept-new-replies",
     .kind = Switch{RAFTBUS_AT(accept_new_replies)},
     .help = "with your own state machine: start even if a stored command now gets another reply",
     .note = "Use it for one start only."},
    {.name = "cluster",
     .kind = Custom{.placeholder = "NAME", .read = read_cluster, .free_text = true},
     .help = "cluster name, without spaces (default: derived from --peers)",
     .example = "production",
     .note = "Nodes reject peers from other clusters."},
    {.name = "client",
     .kind = Address{RAFTBUS_AT(client)},
     .help = "advertised client address (default tcp://127.0.0.1:7238 for node 1; the port "
             "increases by 10 per ID)",
     .example = "tcp://127.0.0.1:7238",
     .enabled = true,
     .section = "addresses"},
    {.name = "trace",
     .kind = Address{RAFTBUS_AT(trace)},
     .help = "advertised trace address, used by raftbus trace, top, log-level, debug and page "
             "(default: disabled)",
     .example = "tcp://127.0.0.1:7241",
     .enabled = true},
    {.name = "peer",
     .kind = Address{RAFTBUS_AT(peer)},
     .help = "without --peers: advertised peer address (default tcp://127.0.0.1:7239 for node 1; "
             "the port increases by 10 per ID); with --peers: same as --peer-bind",
     .example = "tcp://127.0.0.1:7239"},
    {.name = "peer-bind",
     .kind = Address{RAFTBUS_AT(peer_bind)},
     .help = "address to listen on for peers (default: the advertised peer address)",
     .example = "tcp://0.0.0.0:7239"},
    {.name = "client-bind",
     .kind = Address{RAFTBUS_AT(client_bind)},
     .help = "address to listen on for clients (default: --client)",
     .example = "tcp://0.0.0.0:7238"},
    {.name = "trace-bind",
     .kind = Address{RAFTBUS_AT(trace_bind)},
     .help = "address to listen on for traces (default: --trace)",
     .example = "tcp://0.0.0.0:7241"},
    {.name = "http",
     .kind = Custom{"HOST:PORT", read_http},
     .help = "address for the web UI, /metrics, /livez, /readyz and /status; beyond loopback it "
             "needs --keys and TLS, and users log in (default: disabled)",
     .example = "127.0.0.1:7240",
     .section = "web UI, metrics and probes (docs/operations/monitoring.md)"},
    {.name = "http-cert",
     .kind = Path{RAFTBUS_AT(ports.http.certificate), "FILE"},
     .help = "this node's TLS certificate for --http",
     .example = "/etc/raftbus/tls/node.pem"},
    {.name = "http-key",
     .kind = Path{RAFTBUS_AT(ports.http.key), "FILE"},
     .help = "the private key of --http-cert",
     .example = "/etc/raftbus/tls/node-key.pem"},
    {.name = "metrics",
     .kind = Custom{"HOST:PORT", read_metrics},
     .help = "address that serves only /metrics, /livez and /readyz, without authentication, also "
             "to other machines (default: disabled)",
     .example = "0.0.0.0:7242"},
    {.name = "metrics-cert",
     .kind = Path{RAFTBUS_AT(ports.metrics.certificate), "FILE"},
     .help = "this node's TLS certificate for --metrics (default: no TLS)",
     .example = "/etc/raftbus/tls/node.pem"},
    {.name = "metrics-key",
     .kind = Path{RAFTBUS_AT(ports.metrics.key), "FILE"},
     .help = "the private key of --metrics-cert",
     .example = "/etc/raftbus/tls/node-key.pem"},
    {.name = "etcd",
     .kind = Custom{"HOST:PORT", read_etcd},
     .help =
         "address to listen on for clients of etcd's v3 API, in gRPC and JSON (default: disabled)",
     .example = "127.0.0.1:2379",
     .section = "etcd's API (docs/etcd/port.md)"},
    {.name = "etcd-advertise",
     .kind = Custom{"URL,...", read_etcd_advertise},
     .help =
         "the URLs that etcd's member list gives for this node (default: the address of --etcd)",
     .example = "https://db1.example:2379"},
    {.name = "etcd-cert",
     .kind = Path{RAFTBUS_AT(ports.etcd.certificate), "FILE"},
     .help =
         "this node's TLS certificate for --etcd; TLS is required with --keys, and beyond loopback",
     .example = "/etc/raftbus/tls/node.pem"},
    {.name = "etcd-key",
     .kind = Path{RAFTBUS_AT(ports.etcd.key), "FILE"},
     .help = "the private key of --etcd-cert",
     .example = "/etc/raftbus/tls/node-key.pem"},
    {.name = "etcd-ca",
     .kind = Path{RAFTBUS_AT(ports.etcd.authority), "FILE"},
     .help = "the certificate authority that signs the certificates of etcd clients",
     .example = "/etc/raftbus/tls/ca.pem"},
    {.name = "etcd-token-ttl",
     .kind = Time{RAFTBUS_AT(ports.etcd.token_ttl), 1s, 8760h},
     .help = "how long the token of a user with a password stays valid without being used"},
    {.name = "etcd-bcrypt-cost",
     .kind = Count{RAFTBUS_AT(ports.etcd.bcrypt_cost), 4, 16},
     .help = "the cost of new password hashes; each step doubles the time of a login"},
    {.name = "keys",
     .kind = Path{RAFTBUS_AT(keys), "FILE"},
     .help = "this node's key file from raftbus keys init, or the directory that holds it; enables "
             "encryption and authentication "
             "on the peer, client and trace ports",
     .example = "/var/lib/raftbus-keys/node.key",
     .section = "encryption, authentication and auditing (docs/operations/security.md)"},
    {.name = "invitation",
     .kind = Path{RAFTBUS_AT(invitation), "FILE"},
     .help = "a file from raftbus members invite. If it exists and the --keys file does not, the "
             "node joins the cluster, and creates that key file",
     .example = "/etc/raftbus/invitation"},
    {.name = "key-file",
     .kind = Path{RAFTBUS_AT(join_key), "FILE"},
     .help = "with --keys, and --join or --discover: an operator's key file, which authorizes the "
             "join (default "
             "RAFTBUS_KEY)",
     .example = "/etc/raftbus/operator.key"},
    {.name = "peer-encryption",
     .kind = Custom{"STEP", read_peer_encryption, "allow|prefer|require"},
     .help = "with --keys: encryption of peer connections. To secure a running cluster, restart "
             "all nodes with allow, then prefer, then require (default require)",
     .example = "require"},
    {.name = "plain-client",
     .kind = Custom{"ENDPOINT", read_plain_client},
     .help = "additional client address without authentication, which permits everything except "
             "credential management: ipc://PATH, or tcp:// while clients migrate to credentials",
     .example = "ipc:///run/raftbus/socket"},
    {.name = "insecure-bind",
     .kind = Switch{RAFTBUS_AT(insecure_bind)},
     .help = "allow listening on non-loopback addresses without encryption or authentication"},
    {.name = "audit",
     .kind = Path{RAFTBUS_AT(audit.directory), "DIR"},
     .help = "directory for audit files, which record who changed what and outlast log compaction "
             "(default: disabled)",
     .example = "/var/lib/raftbus-audit"},
    {.name = "audit-bytes-max",
     .kind = Size{RAFTBUS_AT(audit.bytes_max), 4 << 10},
     .help = "maximum total size of the audit files; the oldest are deleted first"},
    {.name = "audit-keep",
     .kind = Retention{RAFTBUS_AT(audit.keep)},
     .help = "how long to keep audit files, for example 90d (default: unlimited)",
     .example = "90d"},
    {.name = "history",
     .kind = Custom{"LIMITS", read_history},
     .help =
         "how much history to keep for reads at past revisions: a time (1h), a number of revisions "
         "(100000revisions), a size on disk (512MiB), or a comma-separated combination (default "
         "off)",
     .example = "off",
     .section = "history and archive"},
    {.name = "archive",
     .kind = Path{RAFTBUS_AT(archive.directory), "DIR"},
     .help = "directory for an archive of all changes, used for point-in-time restore (default: "
             "disabled)",
     .example = "/var/lib/raftbus-archive"},
    {.name = "archive-keep",
     .kind = Retention{RAFTBUS_AT(archive.keep)},
     .help = "how long to keep archive files, for example 30d (default: unlimited)",
     .example = "30d"},
    {.name = "backup-dir",
     .kind = Path{RAFTBUS_AT(backups.directory), "DIR"},
     .help = "directory in which this node writes and verifies backups on a schedule (default: "
             "disabled)",
     .example = "/var/lib/raftbus-backup",
     .section = "scheduled backups (docs/operations/backup.md)"},
    {.name = "backup-every",
     .kind = Custom{"TIME", read_backup_every, {}, show_backup_every},
     .help = "interval between backups"},
    {.name = "backup-keep",
     .kind = Count{RAFTBUS_AT(backups.keep), 1},
     .help = "number of backups to keep; the oldest are deleted after a new one is verified"},
    {.name = "heartbeat",
     .kind = Time{RAFTBUS_AT(raft.heartbeat)},
     .help = "interval between the leader's heartbeats; must be less than half of the minimum "
             "election timeout (default {}; less for a short election timeout or lease)",
     .section = "elections"},
    {.name = "election-timeout",
     .kind = Custom{"MIN-MAX", read_election_timeout, {}, show_election_timeout},
     .help = "time without contact from the leader after which a follower starts an election, "
             "chosen randomly from this range (default {}; more for a long heartbeat or lease)"},
    {.name = "lease-duration",
     .kind = Custom{"TIME", read_lease_duration},
     .help = "duration of leader leases, which let reads with consistency lease skip the heartbeat "
             "round; every failover then takes at least this long (default: disabled)",
     .example = "250ms",
     .note = "The maximum is the minimum election timeout, reduced by the clock drift. The leader "
             "has a lease only while a quorum runs with this option."},
    {.name = "clock-drift",
     .kind = Custom{"PERCENT", read_clock_drift, {}, show_clock_drift},
     .help = "with leader leases: maximum clock drift of a node, in percent"},
    {.name = "fast-failover",
     .kind = OnOff{RAFTBUS_AT(raft.fast_failover)},
     .help = "start an election as soon as the connection to the leader breaks (default {}; off "
             "with leader leases)",
     .note = "It cannot be used together with leader leases."},
    {.name = "priority",
     .kind = Custom{"N", read_priority, {}, show_priority},
     .help = "leader priority; a leader transfers leadership to a node with a higher priority once "
             "that node has been healthy for 10 election timeouts"},
    {.name = "memory",
     .kind = Size{RAFTBUS_AT(memory)},
     .help = "memory budget from which caches, tables and buffers are sized; at least 256MiB "
             "(default: half of the machine's memory or 1GiB, whichever is more, but no more "
             "than the process may use)",
     .example = "1GiB",
     .note = "See docs/operations/sizing.md.",
     .section = "memory"},
    {.name = "key-bytes-max",
     .kind = Size{RAFTBUS_AT(gateway.key_bytes_max), 1},
     .help = "maximum size of a key",
     .section = "limits; a request that exceeds a limit fails with an error that names the limit"},
    {.name = "value-bytes-max",
     .kind = Size{RAFTBUS_AT(gateway.value_bytes_max)},
     .help = "maximum size of a value"},
    {.name = "requests-max",
     .kind = Count{RAFTBUS_AT(gateway.requests_max), 1},
     .help = "maximum number of requests in flight from all clients"},
    {.name = "requests-per-client-max",
     .kind = Count{RAFTBUS_AT(gateway.requests_per_client_max), 1},
     .help = "maximum number of requests in flight per connection"},
    {.name = "requests-bytes-max",
     .kind = Size{RAFTBUS_AT(gateway.bytes_max), 1},
     .help = "maximum total size of requests in flight (default {}; less with a small --memory)"},
    {.name = "unread-bytes-max",
     .kind = Size{RAFTBUS_AT(gateway.unread_bytes_max), 1},
     .help = "maximum total size of replies that clients have not yet read (default {}; less with "
             "a small --memory)"},
    {.name = "unread-bytes-per-client-max",
     .kind = Size{RAFTBUS_AT(gateway.unread_bytes_per_client_max), 1},
     .help = "maximum size of unread replies per connection"},
    {.name = "connections-max",
     .kind = Count{RAFTBUS_AT(connections_max), 1},
     .help = "maximum number of client connections (default {}; less with a small --memory)",
     .note = "Each connection needs a file descriptor (LimitNOFILE in the service file)."},
    {.name = "connections-per-address-max",
     .kind = Count{RAFTBUS_AT(connections_per_address_max)},
     .help = "maximum number of client connections from one IP address; 0 means unlimited (default "
             "{}, without --keys 0)"},
    {.name = "handshakes-per-second",
     .kind = Count{RAFTBUS_AT(handshakes_per_second)},
     .help = "maximum new client connections per second from one IP address; all addresses "
             "together may make twice as many; 0 means unlimited (default {}, without --keys 0)"},
    {.name = "watches-max",
     .kind = Count{RAFTBUS_AT(gateway.watches_max), 1},
     .help = "maximum number of watches from all clients"},
    {.name = "watches-per-client-max",
     .kind = Count{RAFTBUS_AT(gateway.watches_per_client_max), 1},
     .help = "maximum number of watches per connection"},
    {.name = "batch-bytes-max",
     .kind = Size{RAFTBUS_AT(gateway.batch_bytes_max), 1, 15 << 20},
     .help = "maximum size of a batch of commands"},
    {.name = "batch-delay",
     .kind = Time{RAFTBUS_AT(gateway.batching.delay), 1ms, 1s},
     .help = "how long a small batch may wait for the previous one while the cluster is congested; "
             "0 proposes every batch at once"},
    {.name = "scan-items-max",
     .kind = Count{RAFTBUS_AT(gateway.scan_items_max), 1},
     .help = "maximum number of items in a SCAN reply"},
    {.name = "flush-bytes",
     .kind = Size{RAFTBUS_AT(state.flush_bytes), 1},
     .help = "flush the state to disk when this much changed data is in memory (default {}; less "
             "with a small --memory)",
     .section = "storage"},
    {.name = "flush-entries",
     .kind = Count{RAFTBUS_AT(state.replay_entries), 1},
     .help = "flush the state to disk after this many applied log entries"},
    {.name = "segment-bytes",
     .kind = Size{RAFTBUS_AT(log.segment_bytes), 64 << 10, kSegmentBytesMax},
     .help = "size of one Raft log segment file",
     .note = "Segments are preallocated."},
    {.name = "log-keep-bytes",
     .kind = Size{RAFTBUS_AT(log.keep_bytes)},
     .help = "size of the Raft log to retain after a flush, so that lagging followers do not need "
             "a snapshot"},
    {.name = "log-keep-entries",
     .kind = Count{RAFTBUS_AT(log.keep_entries)},
     .help = "number of log entries to retain after a flush; the lower of this limit and "
             "--log-keep-bytes applies"},
    {.name = "value-in-log",
     .kind = Size{RAFTBUS_AT(state.values.threshold)},
     .help = "minimum size of a large value, which stays in its log segment instead of being "
             "copied into the state; 0 disables this"},
    {.name = "value-cache-bytes",
     .kind = Size{RAFTBUS_AT(state.values.cache_bytes)},
     .help = "fixed size of the cache for recently written or read large values (by default it "
             "grows from {} into unused --memory)"},
    {.name = "value-index-bytes",
     .kind = Size{RAFTBUS_AT(state.values.index_bytes_max)},
     .help = "memory for the index of large values; when the index is full, large values are "
             "stored like small ones (default: a quarter of --memory)"},
    {.name = "collect-rate",
     .kind = Size{RAFTBUS_AT(state.values.collect_rate), 1},
     .help = "bytes per second that garbage collection may copy, in addition to twice the clients' "
             "write rate"},
    {.name = "log-writes",
     .kind = Custom{"HOW", read_log_writes, "direct|cached", show_log_writes},
     .help = "how to write the Raft log: direct bypasses the page cache where possible, and cached "
             "uses it"},
    {.name = "disk-reserve",
     .kind = Size{RAFTBUS_AT(disk.reserve_bytes)},
     .help = "disk space to reserve so that a full disk stops only writes; 4/3 of --flush-bytes is "
             "enough"},
    {.name = "snapshot-rate",
     .kind = Size{RAFTBUS_AT(raft.snapshot_bytes_per_second), 64 << 10},
     .help = "maximum bytes per second for sending snapshots to followers"},
    {.name = "write-throttle",
     .kind = OnOff{RAFTBUS_AT(raft.throttle.enabled)},
     .help = "halve the rate of heavy large-value writes while a follower or garbage collection is "
             "behind"},
    {.name = "follower-delay",
     .kind = Time{RAFTBUS_AT(raft.pacing.delay)},
     .help = "how long a busy leader collects entries for followers that its quorum does not need; "
             "0 sends to all at once; a time above a quarter of the heartbeat is reduced to that"},
    {.name = "storage-stall",
     .kind = Time{RAFTBUS_AT(raft.storage_stall)},
     .help =
         "how long a leader waits for a stalled disk before it transfers leadership (default {}; "
         "at least the minimum election timeout)"},
    {.name = "spin",
     .kind = Time{RAFTBUS_AT(threads.spin), 1us, 100ms},
     .help = "how long idle threads poll before they sleep; reduces latency but uses more CPU",
     .note = "Useful values are about one round trip, 50us to 500us.",
     .section = "CPUs"},
    {.name = "scheduling",
     .kind = Custom{"HOW", read_scheduling, "auto|batch|normal"},
     .help = "thread scheduling policy: batch (waking threads do not preempt others, which "
             "increases batching), normal, or auto (batch unless other processes delay the "
             "threads) (default auto)",
     .example = "auto",
     .note = "The policy makes no difference if each thread has its own CPU."},
    {.name = "cpus",
     .kind = Custom{"N,N,…", read_cpus},
     .help = "CPUs to pin the main, storage and network threads to, in that order (default: any)",
     .example = "2,3,4"},
    {.name = "log-level",
     .kind = Choice{RAFTBUS_AT(log_level), "LEVEL", "debug|info|warning|error"},
     .help = "minimum level of the server log: debug, info, warning or error",
     .reloads = true,
     .section = "server log and debugging"},
    {.name = "log-format",
     .kind = Choice{RAFTBUS_AT(log_format), "FORMAT", "auto|text|logfmt|json"},
     .help =
         "server log format: text, logfmt or json (default: text on a terminal, otherwise logfmt)"},
    {.name = "log-file",
     .kind = Path{RAFTBUS_AT(log_file), "FILE"},
     .help = "append the server log to this file instead of stderr; SIGHUP reopens the file",
     .example = "/var/log/raftbus/node.log"},
    {.name = "slow-request",
     .kind = Time{RAFTBUS_AT(slow_request)},
     .help = "log requests that take at least this long (minimum 1ms), with their path; 0 disables "
             "this",
     .reloads = true},
    {.name = "recording-bytes",
     .kind = Size{RAFTBUS_AT(recording_bytes), 0, kRecordingBytesMax},
     .help = "memory for recording the actors' recent activity for raftbus replay; 0 disables "
             "recording (default {}; less with a small --memory)"},
    {.name = "record-values",
     .kind = Size{RAFTBUS_AT(record_values)},
     .help = "record all actors from startup, including keys and values, in values.rbt in the data "
             "directory, up to this size; for raftbus replay; 0 disables this"},
    {.name = "allow-faults",
     .kind = Switch{RAFTBUS_AT(allow_faults)},
     .help = "allow trace clients to inject network and disk faults, as raftbus demo does",
     .note = "Use it only for demonstrations."},
};

// The name of an option in the table. Any other name is a compile-time error.
struct Name {
    consteval Name(const char* name) : text(name) {
        if (std::ranges::count(kRows, text, &Row::name) != 1) throw "no option has this name";
    }
    std::string_view text;
};

// CONFIG knows the three limits of `history` as history-time, history-revisions and history-bytes.
constexpr bool is_setting_of(const Row& row, const Tunable& tunable) {
    if (row.name == "history") return tunable.name.starts_with("history-");
    return row.name == tunable.name &&
           std::holds_alternative<Size>(row.kind) == (tunable.unit == SettingUnit::bytes);
}

// True if `raftbus config set` can override the option.
constexpr bool is_tunable(const Row& row) {
    return std::ranges::any_of(kTunables,
                               [&](const Tunable& one) { return is_setting_of(row, one); });
}

constexpr bool has_row(const Tunable& tunable) {
    return !tunable.has_option ||
           std::ranges::any_of(kRows, [&](const Row& row) { return is_setting_of(row, tunable); });
}
static_assert(std::ranges::all_of(kTunables, has_row),
              "each of kTunables in messages/settings.hpp needs a row with its name and unit");

}  // namespace raftbus::node::node_config
