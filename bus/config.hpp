// SPDX-License-Identifier: MPL-2.0
// config: what a node is told about itself. Endpoints are ZeroMQ's: "tcp://127.0.0.1:7238".
#pragma once

#include <spdlog/logger.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/actor.hpp"
#include "base/os/thread_options.hpp"
#include "bus/peers/endpoint.hpp"
#include "bus/peers/link_options.hpp"
#include "messages/auth/key_files.hpp"
#include "messages/local/local.hpp"
#include "messages/raft/versions.hpp"

namespace raftbus {

using namespace std::chrono_literals;

class LocalClients;
class PeerDialer;
class StrandPool;

// A strand and the actors that it serves, the most urgent first by ActorName's order.
struct WorkerSpec {
    std::string name;
    std::vector<ActorName> actors;
    bool keeps_thread = false;  // All its turns run on one thread, which does nothing else.
};
// The first worker owns all network sockets, and only the others may block. An actor that no worker
// serves does not exist.
using WorkerLayout = std::vector<WorkerSpec>;

// Storage waits for the disk, so it has a worker of its own. All others share one: on few cores, a
// hand-over between threads costs more than the work.
inline WorkerLayout default_layout() {
    return {{"main",
             {ActorName::election, ActorName::replicator, ActorName::state_machine,
              ActorName::gateway}},
            {"storage", {ActorName::storage}}};
}

// A user's machine may take any time, and must not delay heartbeats. It may also depend on its
// thread.
inline WorkerLayout layout_for_machine() {
    return {{"main", {ActorName::election, ActorName::replicator, ActorName::gateway}},
            {"storage", {ActorName::storage}},
            {"machine", {ActorName::state_machine}, /*keeps_thread=*/true}};
}

struct ClientPortOptions {
    std::int64_t frame_bytes_max = 16 << 20;  // a longer frame ends the connection
    std::size_t burst_max = 512;              // messages handed to the gateway at once
    std::size_t burst_bytes_max = 4 << 20;
    int requests_waiting_max = 4'096;  // of one client; then its TCP connection is not read
    // Memory of the requests that are partly received, and of those that wait to be taken
    // (receive_budget.hpp).
    std::uint64_t partial_bytes_max = 512 << 20;
    std::uint64_t queued_bytes_max = 64 << 20;
    int replies_waiting_max = 32'768;  // for one client, which is then disconnected
    // Bytes of long messages to clients that watch, which libzmq may hold: of one connection, and
    // of all. The rest waits in the gateway.
    std::uint64_t stream_bytes_per_client_max = 8 << 20;
    std::uint64_t stream_bytes_max = 128 << 20;
    std::uint64_t short_bytes_max = 128 << 20;  // of all unread short messages (short_messages.hpp)
    std::size_t connections_max = 10'000;       // of clients; further ones are told to try again
    // Connections that are served, or told to try again. At this number the port is closed to
    // further ones.
    std::size_t accepted_max = SIZE_MAX;
    // Of one remote address; further connections are closed at once. 0: no limit.
    std::uint64_t connections_per_address_max = 0;
    std::uint64_t handshakes_per_second = 0;  // and twice as many of all addresses together
};

// A port has one mechanism, so a running cluster takes three steps to encryption.
enum class PeerEncryption : std::uint8_t {
    allow,    // listens plain; connects encrypted, or else plain
    prefer,   // listens encrypted; connects encrypted, or else plain
    require,  // nothing is plain
};

struct KeyOptions {
    std::string path;  // of `file`, which is read again when this node's key is rotated
    auth::NodeKeyFile file;
    auth::Keyring keyring;  // as the state has it at start
    PeerEncryption peers = PeerEncryption::require;
};

struct NodeConfig {
    NodeId id;
    std::string cluster;                  // the cluster's id
    std::vector<Member> members;          // all nodes of the cluster, this one included
    bool moved = false;                   // the others may not know this node's address yet
    std::vector<Member> listed;           // other addresses of members, given by an operator
    std::vector<std::string> peer_binds;  // where this node listens for peers
    std::string client_bind;              // and for clients; empty: nowhere
    std::string trace_bind;               // and for tracers; empty: nowhere
    bool insecure_bind = false;           // may listen beyond loopback, though without keys
    std::string plain_client_bind;        // a second port for clients, without keys; empty: none
    std::optional<KeyOptions> keys;       // nullopt: all ports are plain
    // The queues of the clients inside this process, which must outlive the node.
    std::vector<LocalClients*> local_clients;
    // The next step for an operator when the cluster begins to require passwords.
    std::string_view advice_on_passwords;

    PortRole peer_role = kPeersRole;
    // It must outlive the node. If it is null, the links use TCP to each member's endpoint.
    PeerDialer* dialer = nullptr;
    std::string_view dialer_security;  // If it is not empty, it is the result of security().
    // If it is set, the peer port answers kMembersQuestion, and kOriginQuestion with these bytes.
    std::optional<std::string> origin;
    bool measures_round_trips = false;

    std::uint64_t disk = 0;         // the id of the data directory; 0: it has none
    Versions versions = kVersions;  // that this node speaks

    WorkerLayout layout = default_layout();
    ThreadOptions threads;
    std::shared_ptr<StrandPool>
        pool;  // It runs the workers and the ports. Null: the node makes one.
    LinkOptions link;
    ClientPortOptions client_port;
    // At these numbers the two other ports are closed to further connections; at least 1.
    std::size_t peer_connections_max = SIZE_MAX;
    std::size_t trace_connections_max = SIZE_MAX;
    Duration stop_election_limit = 2s;  // for handing leadership over
    Duration stop_gateway_limit = 1s;   // for answering clients
    Duration stop_machine_limit{};      // for saving a user's machine; 0: the program has none
    // After a failure of the state machine, the other threads run for this long. The peers thereby
    // learn that the failing entry is committed, and stop at the same entry.
    Duration state_failure_delay{};

    std::optional<std::uint64_t> seed;       // of all random numbers; nullopt: drawn
    std::optional<std::uint64_t> life;       // of this process, from 1; nullopt: drawn
    std::shared_ptr<spdlog::logger> logger;  // thread-safe; null: log to stderr
    // Called once, from the thread that failed, after the reason is in the log. By default it ends
    // the process with status 70. If it returns, no further message leaves the node.
    std::function<void(const std::string&)> on_fatal;

    // As STATUS says it.
    std::string_view security() const {
        if (!dialer_security.empty()) return dialer_security;
        if (!keys) return insecure_bind ? "insecure" : "loopback";
        const bool plain =
            keys->peers != PeerEncryption::require || plain_client_bind.starts_with("tcp://");
        return plain ? "transition" : "keys";
    }
};

// Makes the actor of that name. The context outlives it.
using ActorFactory = std::function<std::unique_ptr<Actor>(ActorName, Context&)>;

}  // namespace raftbus
