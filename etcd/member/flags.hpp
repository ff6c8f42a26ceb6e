// SPDX-License-Identifier: MPL-2.0
// flags: etcd's flags, one row for each, and what `raftbus etcd` does with them.
//
// The rows determine the flags, the variables, the keys of the YAML file and the help. A name also
// stands for itself with the prefix "experimental-", which etcd drops when a feature has matured.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

namespace raftbus::etcd::member {

enum class Use : std::uint8_t {
    honoured,
    ignored,  // The flag only tunes etcd, so the node logs it and continues.
    refused,  // To ignore the flag could expose or lose data, so it must keep its default.
};

struct Flag {
    std::string_view name;
    std::string_view placeholder;  // It describes the value in the help; empty for a switch.
    Use use = Use::ignored;
    std::string_view fallback = {};  // The default.
    // The help of an honoured flag, the advice for a refused one, or the warning for an ignored
    // flag whose effect somebody could miss, unless it has its default.
    std::string_view text = {};
    // This option of `raftbus node` takes the value unchanged. translation.cpp converts all others.
    std::string_view option = {};

    bool is_switch() const { return placeholder.empty(); }
    // Returns true if the value is a switch, a number or a duration.
    bool is_typed() const {
        constexpr std::string_view kTyped[] = {"", "N", "MS", "SECONDS", "YEARS", "TIME"};
        return std::ranges::contains(kTyped, placeholder);
    }
};

inline constexpr std::string_view kAdviceOnDiscovery = "list the members in --initial-cluster";

inline constexpr Flag kFlags[] = {
    // ---- the member
    {"name", "NAME", Use::honoured, "default", "this member's name"},
    {"data-dir", "DIR", Use::honoured, "", "data directory (default NAME.etcd)"},
    {"wal-dir", "DIR", Use::honoured, "",
     "where etcd kept its WAL; the switch reads it and adds a guard file"},
    {"config-file", "FILE", Use::honoured, "", "YAML file that replaces all flags and variables"},
    {"listen-client-urls", "URLS", Use::honoured, "http://localhost:2379",
     "where to serve clients"},
    {"listen-client-http-urls", "URLS", Use::honoured, "",
     "where to serve HTTP; --listen-client-urls then serves only gRPC"},
    {"advertise-client-urls", "URLS", Use::honoured, "",
     "client URLs in the member list (default: --listen-client-urls)"},
    {"listen-metrics-urls", "URLS", Use::honoured, "", "where to serve only metrics and probes"},
    {"enable-grpc-gateway", "", Use::honoured, "true", "serve JSON as well as gRPC"},
    {"grpc-keepalive-interval", "TIME", Use::honoured, "2h",
     "ping a client that is silent for this long; 0 never does"},
    {"grpc-keepalive-timeout", "TIME", Use::honoured, "20s",
     "close the connection of a client that does not answer a ping in this time"},
    // ---- the cluster
    {"listen-peer-urls", "URLS", Use::honoured, "http://localhost:2380", "where to serve peers"},
    {"initial-advertise-peer-urls", "URLS", Use::honoured, "http://localhost:2380",
     "where the other members reach a new member"},
    {"initial-cluster", "NAME=URL,…", Use::honoured, "",
     "all members at the first start (default: this member alone)"},
    {"initial-cluster-state", "STATE", Use::honoured, "new", "new, or existing after a MemberAdd"},
    {"initial-cluster-token", "TEXT", Use::honoured, "etcd-cluster",
     "distinguishes new clusters that have the same members"},
    {"force-new-cluster", "", Use::honoured, "false",
     "run raftbus recover first, which removes all other members"},
    {"max-learners", "N", Use::honoured, "", "maximum number of learners (default: no limit)"},
    {"heartbeat-interval", "MS", Use::honoured, "100", "interval between heartbeats", "heartbeat"},
    {"election-timeout", "MS", Use::honoured, "1000", "minimum election timeout"},
    // ---- limits
    {"max-request-bytes", "N", Use::honoured, "1572864", "maximum size of a request, up to 15 MiB"},
    {"max-txn-ops", "N", Use::honoured, "128", "maximum length of each list in a Txn"},
    {"max-concurrent-streams", "N", Use::honoured, "",
     "maximum number of calls on one gRPC connection (default: as memory allows)"},
    {"quota-backend-bytes", "N", Use::honoured, "",
     "maximum size of the live keys and values (default: no quota)"},
    {"watch-progress-notify-interval", "TIME", Use::honoured, "",
     "interval of progress reports to idle watches, from 100ms to 10m (default 5s)"},
    {"auto-compaction-mode", "MODE", Use::honoured, "periodic", "periodic or revision"},
    {"auto-compaction-retention", "AMOUNT", Use::honoured, "0",
     "history to keep: hours, a time such as 30m, or revisions; 0 keeps all"},
    {"memory", "SIZE", Use::honoured, "", "memory budget; etcd has no such flag", "memory"},
    // ---- TLS
    {"cert-file", "FILE", Use::honoured, "", "certificate for https client URLs"},
    {"key-file", "FILE", Use::honoured, "", "its private key"},
    {"trusted-ca-file", "FILE", Use::honoured, "", "clients need a certificate of this authority"},
    {"client-cert-auth", "", Use::honoured, "false", "a certificate's common name is the user"},
    {"client-cert-allowed-hostname", "HOSTS", Use::honoured, "",
     "a client's certificate must be valid for one of these hosts"},
    {"client-crl-file", "FILE", Use::honoured, "", "revocation list for the clients' certificates"},
    {"client-cert-file", "FILE", Use::honoured, "",
     "client certificate that lets a plain HTTP URL serve JSON (default: --cert-file)"},
    {"client-key-file", "FILE", Use::honoured, "", "its private key"},
    {"auto-tls", "", Use::honoured, "false", "use a self-signed certificate for clients"},
    {"peer-cert-file", "FILE", Use::honoured, "", "certificate for https peer URLs"},
    {"peer-key-file", "FILE", Use::honoured, "", "its private key"},
    {"peer-client-cert-file", "FILE", Use::honoured, "",
     "certificate for connections to peers (default: --peer-cert-file)"},
    {"peer-client-key-file", "FILE", Use::honoured, "", "its private key"},
    {"peer-trusted-ca-file", "FILE", Use::honoured, "",
     "peers need a certificate of this authority"},
    {"peer-client-cert-auth", "", Use::honoured, "false",
     "without --peer-trusted-ca-file, peers need a certificate of the system's authorities"},
    {"peer-cert-allowed-cn", "NAMES", Use::honoured, "",
     "a peer's certificate must have one of these common names"},
    {"peer-cert-allowed-hostname", "HOSTS", Use::honoured, "",
     "a peer's certificate must be valid for one of these hosts"},
    {"peer-skip-client-san-verification", "", Use::honoured, "false",
     "a peer's certificate need not name the host that it connects from"},
    {"peer-crl-file", "FILE", Use::honoured, "", "revocation list for the peers' certificates"},
    {"peer-auto-tls", "", Use::honoured, "false",
     "use a self-signed certificate for peers, and verify no peer"},
    {"self-signed-cert-validity", "YEARS", Use::honoured, "1", "lifetime of such certificates"},
    {"cipher-suites", "NAMES", Use::honoured, "", "the only cipher suites for TLS 1.2"},
    {"tls-min-version", "VERSION", Use::honoured, "TLS1.2", "TLS1.2 or TLS1.3"},
    {"tls-max-version", "VERSION", Use::honoured, "TLS1.3", "TLS1.2 or TLS1.3"},
    // ---- users
    {"auth-token", "TYPE,…", Use::honoured, "simple",
     "simple, or jwt with options, of which only ttl has an effect"},
    {"auth-token-ttl", "SECONDS", Use::honoured, "300", "lifetime of a token, up to one year"},
    {"bcrypt-cost", "N", Use::honoured, "10", "cost of hashing a password, from 4 to 16"},
    // ---- the server log
    {"log-level", "LEVEL", Use::honoured, "info", "debug, info, warn, error, panic or fatal"},
    {"log-format", "FORMAT", Use::honoured, "",
     "json or console (default: json, except on a terminal)"},
    {"log-outputs", "FILE", Use::honoured, "default", "a file for the log instead of stderr"},
    {"enable-log-rotation", "", Use::honoured, "false", "begin a new file when that file is full"},
    {"log-rotation-config-json", "JSON", Use::honoured, R"({"maxsize":100})",
     "maxsize of a file in MiB; maxbackups and maxage in days limit the old files"},
    {"help", "", Use::honoured, "false", "show this help"},
    {"version", "", Use::honoured, "false", "show the version"},

    {"host-whitelist", "HOSTS", Use::refused, "*", "use TLS, or --enable-grpc-gateway=false"},
    {"discovery", "URL", Use::refused, "", kAdviceOnDiscovery},
    {"discovery-srv", "DOMAIN", Use::refused, "", kAdviceOnDiscovery},
    {"discovery-token", "TEXT", Use::refused, "", kAdviceOnDiscovery},
    {"discovery-endpoints", "URLS", Use::refused, "", kAdviceOnDiscovery},
    {"proxy", "MODE", Use::refused, "off", "use etcd's own grpc-proxy"},
    {"enable-v2v3", "PREFIX", Use::refused, "", "move the clients to version 3 of the API first"},

    {"backend-batch-interval", "TIME"},
    {"backend-batch-limit", "N"},
    {"backend-bbolt-freelist-type", "TYPE"},
    {"bootstrap-defrag-threshold-megabytes", "N"},
    {"compact-hash-check-enabled", ""},
    {"compact-hash-check-time", "TIME"},
    {"compaction-batch-limit", "N"},
    {"compaction-sleep-interval", "TIME"},
    {"corrupt-check-time", "TIME"},  // Nodes compare their states every second.
    {"cors", "ORIGINS", Use::ignored, "",
     "this member refuses all requests of web pages; let a proxy serve them"},
    {"debug", ""},
    {"discovery-cacert", "FILE"},
    {"discovery-cert", "FILE"},
    {"discovery-dial-timeout", "TIME"},
    {"discovery-fallback", "MODE"},
    {"discovery-insecure-skip-tls-verify", ""},
    {"discovery-insecure-transport", ""},
    {"discovery-keepalive-time", "TIME"},
    {"discovery-keepalive-timeout", "TIME"},
    {"discovery-key", "FILE"},
    {"discovery-password", "TEXT"},
    {"discovery-proxy", "URL"},
    {"discovery-request-timeout", "TIME"},
    {"discovery-srv-name", "NAME"},
    {"discovery-user", "NAME"},
    {"distributed-tracing-address", "ADDRESS"},
    {"distributed-tracing-instance-id", "ID"},
    {"distributed-tracing-sampling-rate", "N"},
    {"distributed-tracing-service-name", "NAME"},
    {"downgrade-check-time", "TIME"},
    {"enable-distributed-tracing", "", Use::ignored, "false",
     "this member exports no traces; use raftbus trace"},
    {"enable-lease-checkpoint", ""},
    {"enable-lease-checkpoint-persist", ""},
    {"enable-pprof", "", Use::ignored, "false",
     "this member does not serve /debug/pprof; use perf or raftbus top"},
    {"enable-v2", "", Use::ignored, "false",
     "this member serves neither version 2 of the API nor its keys; move such clients to version "
     "3"},
    {"feature-gates", "GATES"},
    {"grpc-keepalive-min-time", "TIME"},  // No client is disconnected for frequent pings.
    {"initial-corrupt-check", ""},
    {"initial-election-tick-advance", ""},
    {"log-package-levels", "LEVELS"},
    {"logger", "NAME"},
    {"max-snapshots", "N"},
    {"max-wals", "N"},
    {"memory-mlock", ""},
    {"metrics", "LEVEL"},  // The histograms of gRPC are always on.
    {"pre-vote", ""},
    {"proxy-dial-timeout", "MS"},
    {"proxy-failure-wait", "MS"},
    {"proxy-read-timeout", "MS"},
    {"proxy-refresh-interval", "MS"},
    {"proxy-write-timeout", "MS"},
    {"raft-read-timeout", "TIME"},
    {"raft-write-timeout", "TIME"},
    {"snapshot-catchup-entries", "N"},
    {"snapshot-count", "N"},
    {"socket-reuse-address", ""},
    {"socket-reuse-port", "", Use::ignored, "false",
     "this member shares no port; stop any other process that listens on its URLs"},
    {"stop-grpc-service-on-defrag", ""},
    {"strict-reconfig-check", "", Use::ignored, "true",
     "this member still refuses a change that leaves no quorum; start the missing members first"},
    {"txn-mode-write-with-shared-buffer", ""},
    {"unsafe-no-fsync", ""},
    {"v2-deprecation", "STAGE"},
    {"warning-apply-duration", "TIME"},
    {"warning-unary-request-duration", "TIME"},
};

// Besides the typed flags, these flags must not be empty on the command line. etcd either refuses
// to start then, or admits no certificate.
inline constexpr std::string_view kFlagsThatNeedText[] = {"cipher-suites",
                                                          "client-cert-allowed-hostname",
                                                          "cors",
                                                          "discovery-fallback",
                                                          "initial-cluster-state",
                                                          "log-outputs",
                                                          "logger",
                                                          "peer-cert-allowed-cn",
                                                          "peer-cert-allowed-hostname",
                                                          "proxy",
                                                          "v2-deprecation"};

// Returns null if etcd has no such flag.
constexpr const Flag* find_flag(std::string_view name) {
    constexpr std::string_view kExperimental = "experimental-";
    if (name.starts_with(kExperimental)) name.remove_prefix(kExperimental.size());
    const Flag* const found = std::ranges::find(kFlags, name, &Flag::name);
    return found == std::end(kFlags) ? nullptr : found;
}

// The name of a flag in the table. Any other name is a compile-time error.
struct FlagName {
    consteval FlagName(const char* name) : text(name) {
        if (std::ranges::count(kFlags, text, &Flag::name) != 1) throw "no flag has this name";
    }
    std::string_view text;
};

}  // namespace raftbus::etcd::member
