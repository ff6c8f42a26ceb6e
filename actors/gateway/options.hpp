// SPDX-License-Identifier: MPL-2.0
// options: the settings of the gateway. The defaults are those of the `raftbus node` command.
#pragma once

#include <optional>
#include <string>

#include "actors/gateway/requests/batch_delay.hpp"
#include "actors/gateway/requests/streams.hpp"
#include "actors/options.hpp"
#include "messages/auth/key_files.hpp"
#include "messages/protocol/answers.hpp"
#include "messages/settings.hpp"
#include "storage/kv/metadata/sessions.hpp"

namespace raftbus {

struct GatewayOptions {
    std::string cluster;            // the cluster's id, for STATUS
    std::string version;            // of the program
    Versions versions = kVersions;  // that this node speaks
    std::string client;             // the endpoint for clients, as other nodes are told it
    std::string trace;              // the endpoint for traces; empty: none
    std::string etcd;               // The URL of the etcd port; empty if the port is off.
    std::string page;               // The URL of the web UI; empty if it is off.
    std::vector<client::CommonOption> common_options;  // STATUS reports them.
    // This node's new address, which the cluster may not know yet; nullopt if it has not moved.
    std::optional<Member> moved;
    // Drawn when the process started, below 2^16: the upper bits of request ids.
    std::uint64_t life = 0;
    bool leases = false;                 // clients may ask for consistency `lease`
    std::optional<auth::Founding> keys;  // from this node's key file; nullopt: it has none
    // The node has a native TCP port without keys. No login can be required then, and if another
    // node has required one, the clients of that port are guests.
    bool open_ports = false;
    std::string security = "loopback";  // for STATUS
    std::uint64_t key_bytes_max = 4 << 10;
    std::uint64_t value_bytes_max = 1 << 20;
    std::uint64_t requests_max = 100'000;            // in flight, of all clients together
    std::uint64_t requests_per_client_max = 16'384;  // in flight, of one connection
    std::uint64_t bytes_max = 256 << 20;             // of requests in flight
    std::uint64_t unread_bytes_max = 256 << 20;      // of replies that clients have not read yet
    std::uint64_t unread_bytes_per_client_max = 32 << 20;  // of one connection
    std::uint64_t batch_bytes_max = 1 << 20;  // of one batch's body; one command may exceed it
    std::uint64_t scan_items_max = 10'000;    // of one SCAN reply, whatever `limit` says
    std::uint64_t scan_bytes_max = 4 << 20;   // of one SCAN or LOG reply
    std::uint64_t txn_bytes_max = 0;          // A TXN may return this much, or scan_bytes_max.
    // Groups of plain reads of one kind that the state machine has not looked at yet. Confirmed
    // reads wait for a state that lags, and must not take the places of local reads.
    std::uint64_t read_groups_max = 256;
    // How long a request waits for a cluster that was just formed to speak the version that it
    // needs.
    Duration version_patience = 2s;
    std::uint64_t session_life_ms = kSessionLifeMs;  // how long unused sessions live
    std::uint64_t watches_max = 10'000;
    std::uint64_t watches_per_client_max = 5'000;  // of one connection
    std::uint64_t watch_bytes_max = 64 << 20;      // of all watches' keys, ids and routes
    std::uint64_t watch_id_bytes_max = 4 << 10;    // of one watch's id
    // A client that watches from behind a proxy, and promised no signs of life, counts as gone when
    // it was silent for this long; the second holds when others need its watches.
    Duration proxied_silence_max = 10min;
    Duration proxied_silence_scarce = 30s;
    // A node that knows no leader for this long ends its watches: others may have news.
    Duration watch_leaderless_max = 20s;
    // Local reads and watches of users need a confirmation of the keyring that is younger than
    // this.
    Duration confirmation_lasts = 1s;
    // A read asks the leader again after this time, which doubles with each attempt.
    Duration read_patience = 100ms;
    StreamLimits streams;  // for clients that watch
    PieceOptions pieces;
    BatchDelayOptions batching;
    Duration timeout_default = 5s;
    Duration timeout_max = 10min;
    // The state's options, for STATUS.
    HistoryLimits history;
    std::uint64_t collect_rate = 0;
    // Only the cluster's settings change these two values.
    std::uint64_t key_versions = 0;
    std::uint64_t txn_parts_max = client::kTxnPartsMax;
    std::uint32_t machine_version = 0;  // Of the program's machine; 0 if the program has none.
    // After a start, requests wait until the node knows the cluster's version and settings. False
    // only for a gateway whose replicator is played by hand.
    bool catches_up = true;
};
// nullopt if a gateway can work with them, which it CHECKs.
std::optional<OptionFault> fault_in(const GatewayOptions& options);

}  // namespace raftbus
