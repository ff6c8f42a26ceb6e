// SPDX-License-Identifier: MPL-2.0
// port: receives the messages of all peers, on one ROUTER socket and from the relay.
//
// Owns: the checks between the network and the actors. What passes them is a message from an
// admitted peer to an actor of this node, of a type that is accepted from peers. Everything else is
// dropped, counted and logged at most once a second; a sender that is refused is told why. Peers
// set no routing id: the preamble names the sender (two nodes with one routing id would silently
// displace each other).
#pragma once

#include <zmq.hpp>

#include "base/os/event_source.hpp"
#include "bus/auth/known_keys.hpp"
#include "bus/frames.hpp"
#include "bus/node_log.hpp"
#include "bus/peers/round_trips.hpp"
#include "bus/peers/slow_arrivals.hpp"
#include "bus/workers/router.hpp"
#include "messages/peers/admission.hpp"

namespace raftbus {

// A node that is about to join sends this frame alone to a port with NodeConfig::origin. The
// answer has two frames: the cluster's name, and the encoded configuration in force.
inline constexpr std::string_view kMembersQuestion = "raftbus-members";
// The answer to this frame is one frame with NodeConfig::origin.
inline constexpr std::string_view kOriginQuestion = "raftbus-origin";
// An invited node sends this frame with its own key, before it replicates. The answer is that to
// kMembersQuestion, and a third frame with the node's key file, which lacks the line "secret".
inline constexpr std::string_view kWelcomeQuestion = "raftbus-welcome";

class PeerPort final : public EventSource {
public:
    // A provisional peer was admitted, which is not a member as far as this node knows.
    using OnGuest = std::function<void(const Member& guest)>;
    // A peer's process was heard for the first time; it says that it listens at `endpoint`.
    using OnPeer = std::function<void(const PeerSpeaks& speaks, const std::string& endpoint)>;
    PeerPort(NodeShared& shared, const KnownKeys& keys, Complaints& complaints,
             RoundTrips& round_trips, OnGuest on_guest, OnPeer on_peer);

    zmq::socket_t& socket() { return socket_; }
    void set_post(Router& post) { post_ = &post; }
    PeerAdmission& admission() { return admission_; }
    // The messages of one peer that were taken, including its pings.
    struct Heard {
        std::uint64_t messages = 0, bytes = 0;
    };
    Heard heard_of(NodeId peer) const { return heard_.contains(peer) ? heard_.at(peer) : Heard(); }
    ArrivedPackets arrived_from(NodeId peer) const { return arrivals_.packets_from(peer); }

    int fd() const override { return socket_.get(zmq::sockopt::fd); }
    bool take(std::size_t bound) override;
    // Takes a message that has arrived on the relay's connection with this number.
    void take_relayed(std::uint64_t connection, Frames& frames);
    // The relay has accepted that connection on this socket.
    void note_relayed(std::uint64_t connection, int socket) {
        arrivals_.add({connection, {}}, socket);
    }
    // Sends a sign of life on each slow connection. Returns the peers whose messages are held up.
    std::vector<NodeId> answer_slow_peers(Moment now);

private:
    void send_answer(Frames answer);
    void send_answer(const SlowArrivals::Route& route, Frames answer);
    void take_message(Moment now);
    void note_sender(SlowArrivals::Connection* connection, const Preamble& preamble);
    void take_admitted(const Preamble& preamble, Moment now);
    void refuse(RefusalCause cause, const Preamble& preamble, Moment now);
    bool answer_client();
    bool answer_starting_node();
    void welcome_invited();
    Frames description() const;
    void complain(const std::string& cause, const std::string& text, Moment now);

    NodeShared& shared_;
    const KnownKeys& keys_;
    Complaints& complaints_;
    RoundTrips& round_trips_;
    OnGuest on_guest_;
    OnPeer on_peer_;
    PeerAdmission admission_;
    SlowArrivals arrivals_;
    zmq::socket_t socket_;
    Router* post_ = nullptr;
    Frames frames_;                  // The message that is being handled.
    std::uint64_t relayed_ = 0;      // Its connection at the relay; 0: it came from the socket.
    std::map<NodeId, Heard> heard_;  // only of admitted peers
};

}  // namespace raftbus
