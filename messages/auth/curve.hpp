// SPDX-License-Identifier: MPL-2.0
// curve: CURVE keys as a process has them (rfc.zeromq.org/spec/26): made, read from files, and
// given to sockets. All cryptography is libzmq's.
#pragma once

#include <zmq.hpp>

#include "messages/auth/key_files.hpp"

namespace raftbus {

auth::KeyPair make_key_pair();
std::string public_key_of(const std::string& secret);

// The errors name the file, the cause and the next step. Only a client's file may be shared.
Result<auth::ClientKey> read_client_key(const std::string& path);
Result<auth::NodeKeyFile> read_node_keys(const std::string& path);
Result<auth::Invitation> read_invitation(const std::string& path);

// For what the socket connects to, or binds, from now on. Without a key that is plain.
void connect_with(zmq::socket_t& socket, const auth::ClientKey& key);
void listen_with(zmq::socket_t& socket, const std::string& secret);

// "NULL" or "CURVE": the mechanism that the greeting at tcp://ADDRESS:PORT names; empty if none
// comes soon. After a failed handshake libzmq's events do not reliably tell it.
std::string mechanism_at(const std::string& address);

}  // namespace raftbus
