// SPDX-License-Identifier: MPL-2.0
// zap: answers libzmq's question whether a connection may be made (rfc.zeromq.org/spec/27).
//
// Owns: the one socket on which libzmq asks, and that every message names the key which its
// connection has proved. Must not know: which keys are good; each port has a judge for that.
#pragma once

#include <map>

#include "bus/inlet.hpp"

namespace raftbus {

class Zap {
public:
    // After a refusal a ZeroMQ client never tries again; after `later` it does.
    enum class Verdict { admit = 200, later = 300, refuse = 400 };
    // `key`: in Z85; empty if the port is plain.
    using Judge = std::function<Verdict(const std::string& address, const std::string& key)>;

    explicit Zap(zmq::context_t& context);
    // For a socket that is not bound yet.
    void guard(zmq::socket_t& socket, const std::string& domain, Judge judge);
    EventSource& source() { return questions_; }
    void close() { questions_.socket().close(); }

    // The key of the connection that the frame came by; empty if its port is plain. For guarded
    // sockets: any other frame has a key that nobody holds.
    static std::string_view key_of(const zmq::message_t& frame);

private:
    void answer(const Frames& question);

    Inlet questions_;
    std::map<std::string, Judge> judges_;
};

}  // namespace raftbus
