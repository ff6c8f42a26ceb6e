// SPDX-License-Identifier: MPL-2.0
// connection: one DEALER socket to one node's client endpoint, and what its monitor reports.
//
// Owns: the socket, its options, and whether it is usable. Must not know: which node is best, what
// a request means.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>
#include <zmq.hpp>

#include "messages/access/key_files.hpp"

namespace raftbus::cli {

using SharedContext = std::shared_ptr<zmq::context_t>;
// With its threads running. libzmq ends the process if it lacks files for those, so a node does
// this only at its start.
SharedContext started_context();

// Has `reports`, a PAIR, receive these events of the socket. Throws zmq::error_t.
void monitor_socket(zmq::socket_t& socket, int events, zmq::socket_t& reports);

class Connection {
public:
    enum class State {
        opening,
        ready,   // the handshake is done: what is sent reaches the node
        failed,  // refused, or broken after it was ready; see reason(). This is final.
    };

    // Starts to connect. `endpoint` is tcp://host:port; a name is looked up first, for one second
    // at most. Or it is ipc://path, where the key is not used.
    Connection(zmq::context_t& context, std::string endpoint, const auth::ClientKey& key);
    ~Connection();
    Connection(const Connection&) = delete;
    Connection& operator=(const Connection&) = delete;

    const std::string& endpoint() const { return endpoint_; }
    State state() const { return state_; }
    bool ready() const { return state_ == State::ready; }
    bool failed() const { return state_ == State::failed; }
    const std::string& reason() const { return reason_; }
    // It failed because this client and the node disagree about keys.
    bool unauthorized() const { return unauthorized_; }

    // Updates the state from what the monitor has reported. Never waits.
    void update();
    // Sends one body. The connection must be ready. If it returns false, nothing was sent.
    bool send(std::string_view body);
    // The next body that has arrived; nullopt if there is none yet. Never waits.
    std::optional<std::string> receive();

    // To be polled: for replies, and for reports of the monitor.
    zmq::pollitem_t incoming() { return {dealer_.handle(), 0, ZMQ_POLLIN, 0}; }
    zmq::pollitem_t events() { return {monitor_.handle(), 0, ZMQ_POLLIN, 0}; }

private:
    // How far TCP got.
    enum class Progress { none, asked, connected };

    void fail(std::string reason);
    void fail_handshake(std::string reason);
    void connect();
    std::string reason_not_connected() const;

    std::string endpoint_;
    std::vector<std::string> addresses_;  // its numeric addresses that were not tried yet
    zmq::socket_t dealer_;
    zmq::socket_t monitor_;
    State state_ = State::opening;
    Progress progress_ = Progress::none;
    std::string reason_;
    std::string address_;  // that is being tried
    bool has_key_ = false;
    bool unauthorized_ = false;
};

}  // namespace raftbus::cli
