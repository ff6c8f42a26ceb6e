// SPDX-License-Identifier: MPL-2.0
// known_keys: the keys that the bus needs at its ports: this node's secret ones, and the public
// ones of peers and clients, as the gateway told them last.
//
// Owns: who may connect as a peer or as a tracer, and when this node takes up its rotated key.
// Must not know: sockets; what a client may ask, which the gateway decides.
#pragma once

#include <set>

#include "bus/auth/zap.hpp"
#include "bus/config.hpp"
#include "bus/node_log.hpp"

namespace raftbus {

class KnownKeys {
public:
    KnownKeys(const NodeConfig& config, const NodeLog& log);

    // False: this node has no keys, and every port is plain.
    explicit operator bool() const { return options_.has_value(); }
    bool guard_all_ports() const { return guard_all_ports_; }  // of TCP
    void follow(const KeysInForce& keys);

    // The secret keys of the ports; empty: plain.
    std::string peer_secret() const;
    std::string server_secret() const { return options_ ? options_->file.server_secret : ""; }

    // The ways to connect to the peer, the best first; none if its key is not known.
    std::vector<auth::ClientKey> ways_to(NodeId peer) const;
    // Whether the message may come from that peer.
    bool sent_by(NodeId peer, const zmq::message_t& frame) const;
    // Returns the key file of the invited node that has sent the frame, without that node's secret.
    // Returns nullopt for any other sender.
    std::optional<auth::NodeKeyFile> file_for_invited(const zmq::message_t& frame) const;
    // Why a client's key is not honoured; empty: it is.
    std::string refusal(std::string_view key) const;

    Zap::Verdict judge_peer(const std::string& address, const std::string& key);
    Zap::Verdict judge_tracer(const std::string& address, const std::string& key);

    // To be called regularly. True: the port has to drop its connections, and listen anew.
    bool own_key_changed(Moment now);
    bool a_tracer_has_to_go();

    // Logs why a connection gets nothing: once a minute for each address and cause.
    void complain(std::string_view whom, const std::string& address, const std::string& why);

private:
    std::string tracer_refusal(const std::string& key) const;

    std::optional<KeyOptions> options_;  // kept up to date
    const bool guard_all_ports_;
    const NodeLog& log_;
    Complaints complaints_;
    std::set<std::string> tracers_;  // keys that were let in
    std::optional<Moment> rotated_;  // since when this node's key is not the cluster's
};

}  // namespace raftbus
