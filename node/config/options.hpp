// SPDX-License-Identifier: MPL-2.0
// options: the settings of `raftbus node`, and whether they make sense.
//
// Owns: the rules that involve several options. config/table.hpp declares each option, and the
// initial values of NodeSettings are the defaults, which memory_budget.hpp may reduce. Must not
// know: files, sockets, how a node is put together.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "actors/gateway/options.hpp"
#include "actors/repair_advice.hpp"
#include "base/endpoint.hpp"
#include "base/os/memory_limit.hpp"
#include "base/os/thread_options.hpp"
#include "base/program/options.hpp"
#include "bus/config.hpp"
#include "node/host/log_rotation.hpp"
#include "storage/audit/changes.hpp"
#include "storage/disk/posix_disk.hpp"
#include "storage/kv/layers_options.hpp"
#include "storage/log/log.hpp"

namespace raftbus::node {

struct EtcdSettings {
    std::optional<Endpoint> address;  // Nullopt means that the port is off.
    // The paths of the PEM files; all are empty without TLS.
    std::string certificate, key, authority;
    std::string advertised;  // URLs, separated by commas; empty for the default.
    Duration token_ttl = std::chrono::minutes(5);
    std::uint64_t bcrypt_cost = 10;
};

struct HttpSettings {
    std::optional<Endpoint> address;  // Nullopt means that the port is off.
    std::string certificate, key;     // The paths of the PEM files; both are empty without TLS.
};

// The optional ports that do not use ZeroMQ.
struct PortSettings {
    HttpSettings http, metrics;
    EtcdSettings etcd;
};

struct DiscoverySettings {
    std::string name;  // The name of the SRV records; empty if the node does not use DNS.
    std::uint64_t initial_nodes = 3;
};

struct BackupSettings {
    std::string directory;  // It is empty if the node writes no backups.
    Duration interval = std::chrono::hours(6);
    std::uint64_t keep = 8;
};

// An option that the user has not set, and whose default conflicts with another option.
struct DerivedOption {
    std::string_view name;
    std::string value;       // The value as a user would write it.
    std::string_view cause;  // The name of the other option.
};

struct NodeSettings {
    NodeId id;
    std::string data;                    // directory
    std::vector<Member> members;         // as --peers says; empty: not given
    std::optional<std::string> cluster;  // as --cluster says
    std::string join;                    // a node's endpoint for clients; empty: not given
    DiscoverySettings discovery;
    bool learner = false;          // joins, and remains a learner
    bool expect_existing = false;  // the data directory must not be empty
    // Where others reach this node, and where it listens; the same unless --…-bind is given.
    std::string peer;       // empty: as in `members`; never empty with `join`
    std::string peer_bind;  // empty: as `peer`
    std::string client;
    std::string client_bind;
    std::string trace;  // empty: no trace
    std::string trace_bind;
    bool insecure_bind = false;
    std::string keys;  // path of this node's key file; empty: it runs without keys
    PeerEncryption peer_encryption = PeerEncryption::require;
    std::string plain_client;  // empty: none
    std::string invitation;    // The path of a file, which need not exist; empty: none.
    std::string join_key;      // path of an operator's key file; empty: found as by other commands
    // Of one address; 0: no limit. Without keys there is none unless it is given.
    std::uint64_t connections_per_address_max = 2'500;
    std::uint64_t handshakes_per_second = 1'000;
    AuditOptions audit;
    AuditOptions archive{
        .bytes_max = UINT64_MAX, .name = std::string(kArchiveName), .checksums = true};
    std::uint64_t memory = 0;  // The budget in bytes. node_settings() replaces 0 with the default.
    RaftOptions raft;          // without members
    std::uint64_t connections_max = ClientPortOptions().connections_max;
    GatewayOptions gateway;  // only limits and leases
    KvLayersOptions state;
    LogOptions log;  // without the identity
    PosixDiskOptions disk{.reserve_bytes = 64 << 20};
    ThreadOptions threads;
    std::string log_level = "info";
    std::string log_format = "auto";
    std::string log_file;  // empty: stderr
    std::optional<LogRotation> log_rotation;
    PortSettings ports;
    BackupSettings backups;
    Duration slow_request{};                   // 0: none are logged
    std::uint64_t recording_bytes = 48 << 20;  // of all rings; 0: there are none
    std::uint64_t record_values = 0;           // bytes of values.rbt; 0: there is no such file
    bool allow_faults = false;
    bool accept_new_replies = false;
    // The steps that the actors log for a damaged or diverged data directory.
    std::string repair_advice = kRepairAdvice;
    std::vector<DerivedOption> derived;

    // Returns an empty string if the program has no user's machine.
    std::string_view machine_name() const {
        return state.machine ? state.machine->name : std::string_view();
    }
};

// Their help texts name the defaults.
const std::vector<OptionSpec>& node_option_specs();

// True if SIGHUP applies a new value of this option.
bool is_reloadable(std::string_view name);

// Where node `id` of a cluster on one machine listens, with ports from 7238 and 7239 up; empty if
// there is no such port.
inline constexpr std::uint64_t kPortStride = 10;
std::string default_client(NodeId id);
std::string default_peer(NodeId id);

// Throws Failure{refused} with the option, its value, the reason and the next step.
NodeSettings node_settings(const Options& options, const HostMemory& host = host_memory());

// Makes the node replicate the user's machine, which may be null and must outlive the settings.
void use_machine(NodeSettings& settings, const MachineType* machine);

// Like node_settings(), but substitutes a missing --id or --data. A file that several nodes share
// may leave those two to the command line.
NodeSettings partial_node_settings(const Options& options);

// Returns true if the node has an invitation, and no key file yet.
bool is_invited(const NodeSettings& settings);

// Returns the address to listen on for peers; empty if only the data directory has it.
std::string configured_peer_bind(const NodeSettings& settings);

// Returns a warning if --memory exceeds what the process may use, and otherwise an empty string.
std::string memory_warning(const NodeSettings& settings, const HostMemory& host = host_memory());

// Parses the value of --http or --metrics. Throws Failure{refused}.
Endpoint http_address_of(const Setting& setting);

// "1=tcp://10.0.0.1:7239,2=…" in the order of the ids. `where` is for messages.
std::vector<Member> parse_peers(const std::string& where, const std::string& text);

// The cluster's name if none is given: 16 hex digits of a hash of the members' ids and addresses.
std::string derived_cluster(const std::vector<Member>& members);

}  // namespace raftbus::node
