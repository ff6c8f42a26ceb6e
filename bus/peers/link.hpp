// SPDX-License-Identifier: MPL-2.0
// link: the outgoing connection to one peer: a DEALER and its monitor, or a link of the relay.
//
// Owns: the socket's options, the state of the connection, and a new socket when libzmq has given
// up the old one. Must not know: what it carries.
//
// It connects to numeric addresses; links.hpp resolves names. Errors of libzmq leave it only as
// zmq::error_t, from the two calls that make a socket.
//
// libzmq reconnects by itself, but a connection that ended in a protocol error is never tried again
// (libzmq issue 4196), so that socket is replaced. So is one that shows no sign of life.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <zmq.hpp>

#include "base/os/event_source.hpp"
#include "bus/config.hpp"
#include "bus/frames.hpp"
#include "bus/peers/dialer.hpp"
#include "bus/peers/relay_lanes.hpp"

namespace raftbus {

// What a link reports.
class LinkEvents {
public:
    virtual ~LinkEvents() = default;
    virtual void on_peer_up(NodeId peer) = 0;
    virtual void on_peer_lost(NodeId peer) = 0;
    // The other end has sent a refusal, or a sign of life.
    virtual void on_peer_answer(NodeId peer, const Frames& frames) = 0;
};

class PeerLink final : public EventSource {
public:
    struct Target {
        std::string address;                 // tcp://ADDRESS:PORT
        std::unique_ptr<PeerTunnel> tunnel;  // It leads to that address. Null: connect directly.
        PeerTransport transport = {};
    };

    // `relay` may be null unless a tunnel needs it. Throws zmq::error_t.
    PeerLink(zmq::context_t& context, RelayLanes* relay, const Member& peer, Target target,
             auth::ClientKey key, const LinkOptions& options, std::string preamble,
             LinkEvents& events);
    ~PeerLink() override;

    const Member& peer() const { return peer_; }
    void set_preamble(std::string preamble) { preamble_ = std::move(preamble); }
    bool up() const { return up_; }
    // An attempt to connect has failed since the socket was made.
    bool in_vain() const { return in_vain_; }
    const std::string& address() const { return target_.address; }
    PeerTransport transport() const { return target_.transport; }
    // Takes effect with the next rebuild().
    void set_target(Target target) { target_ = std::move(target); }
    const auth::ClientKey& key() const { return key_; }
    void set_key(auth::ClientKey key) { key_ = std::move(key); }
    // The other end has hung up during the handshake: it may want another key.
    bool rejected() const { return rejected_ && !up_; }
    // Why it is not up, as far as the monitor tells; empty while nothing has failed.
    std::string trouble() const;

    // Sends at once or not at all. Frame 0 is reserved for the preamble. Leaves `message` empty.
    SendResult send(Frames& message);

    // Reports the answers that the socket has received.
    void hear_answers();
    // True: the socket is dead, and needs rebuild().
    bool check(Moment now);
    // Closes the socket and makes a new one; fd() changes. Throws zmq::error_t; then it is closed.
    void rebuild(Moment now);
    // Closes the socket for good.
    void close();
    // The same, and reports the loss if the link was up.
    void end() {
        close();
        lose();
    }

    // The link's number on the RelayLanes; 0: it has a socket of its own.
    std::uint64_t relayed() const { return relayed_; }
    // Takes a note of the relay about this link's connection.
    void on_relay_note(RelayNote note, Frames& frames);

    // Source: the monitor.
    int fd() const override { return relayed_ ? -1 : monitor_.get(zmq::sockopt::fd); }
    bool take(std::size_t bound) override;

private:
    void open();
    void open_socket();
    void on_monitor_event(std::uint16_t event);
    void lose();
    std::string_view connect_trouble() const;

    zmq::context_t& context_;
    RelayLanes* const relay_;
    const Member peer_;
    Target target_;
    auth::ClientKey key_;
    const LinkOptions options_;
    std::string preamble_;
    LinkEvents& events_;
    zmq::socket_t socket_;
    zmq::socket_t monitor_;
    std::uint64_t relayed_ = 0;  // If it is not 0, neither socket exists.
    bool up_ = false;            // the handshake has succeeded and nothing broke since
    bool failed_ = false;        // libzmq will not try again
    bool in_vain_ = false;
    bool rejected_ = false;
    bool stirred_ = true;               // the monitor has reported something since the last check
    Moment last_sign_;                  // at the last check that found it up or stirred
    std::string_view trouble_;          // what went wrong last
    std::optional<Moment> connecting_;  // since when TCP has been connecting; nullopt: it is not
    bool closed_ = false;               // an attempt ended since the last one was announced
};

}  // namespace raftbus
