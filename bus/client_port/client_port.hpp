// SPDX-License-Identifier: MPL-2.0
// client_port: the ROUTER that clients connect to.
//
// Owns: framing, parcels, and that no client can make the node wait. Must not know: what the bodies
// say; the gateway answers even a message without a body.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <zmq.hpp>

#include "base/os/event_source.hpp"
#include "bus/auth/listener.hpp"
#include "bus/client_port/client_gate.hpp"
#include "bus/client_port/receive_budget.hpp"
#include "bus/client_port/short_messages.hpp"
#include "bus/frames.hpp"
#include "bus/node_log.hpp"
#include "bus/shared.hpp"
#include "messages/protocol/parcel.hpp"

namespace raftbus {

// Recent routes: most requests come by one of them, and share its memory.
class RouteCache {
public:
    SharedBytes shared(std::string_view packed);
    struct Arrival {
        SharedBytes route;
        // It is true for a new route, and regularly afterwards, because another route may have
        // displaced it in ClientSockets.
        bool socket_unknown;
    };
    // A message has come by this route; `parcel`: it was one.
    Arrival arrived(std::string_view packed, bool parcel);
    // True only if the last message by this route was a parcel; false also if that is forgotten.
    bool takes_parcels(std::string_view packed) const;

private:
    static constexpr std::size_t kBytesMax = 64;  // of one; longer ones are not kept
    struct Kept {
        SharedBytes route;
        bool parcel = false;
        std::uint8_t arrivals = 0;  // It wraps around.
    };
    std::size_t place_of(std::string_view packed) const;

    static constexpr std::size_t kPlaces = 256;

    std::array<Kept, kPlaces> kept_;
    mutable std::size_t last_place_ = 0;  // Messages of one route tend to come in runs.
};

class ClientPort final : public EventSource {
public:
    using Deliver = std::function<void(ClientRequests)>;
    ClientPort(NodeShared& shared, Zap& zap, KnownKeys& keys, Complaints& complaints,
               Deliver deliver);

    zmq::socket_t& socket() { return socket_; }
    // Binds a listener of socket() so that its connections are read within the receive budget.
    Status bind(Listener& listener, const std::string& endpoint, std::string secret);
    // Sends each frame's body along its route. What cannot be sent at once is dropped and counted:
    // the client is gone, or leaves too many replies unread and is disconnected.
    void reply(const ClientReplies& replies);
    // How much of their long replies clients have read since the last call: what has left this
    // process, or was dropped. ShortMessages bounds the short replies.
    RepliesTaken taken();
    // Some long reply has not been read yet.
    bool waits_for_readers() const { return !unread_.empty(); }
    ClientGate& gate() { return gate_; }
    // Call it regularly. It closes the connections that leave the most short replies unread, if
    // those replies exceed their limit.
    void look(Moment now);
    // Sends each stream's frames in order, up to the first that cannot be sent at once. The result
    // names the streams that were cut short, so nothing is lost.
    StreamsTaken send_streams(const StreamReplies& replies);

    int fd() const override { return socket_.get(zmq::sockopt::fd); }
    // The size of a burst has limits of its own, whatever `bound` says.
    bool take(std::size_t bound) override;

private:
    void add_message(std::vector<ClientFrame>& requests, bool whole);
    void add_copy(std::vector<ClientFrame>& requests, ClientFrame request, std::string_view body);
    ClientFault fault(bool whole, bool delimited, std::size_t body) const;
    void share_short_bodies(std::vector<ClientFrame>& requests);
    void disconnect_deaf(std::string_view client);
    std::size_t fill_parcel(std::span<const ClientFrame> replies);
    SendResult send(const SharedBytes& route, zmq::message_t body);
    SendResult send(const StreamFrame& frame);
    zmq::message_t body_frame(const ClientFrame& reply);
    void forget_taken_streams();

    struct UnreadReplies {
        std::shared_ptr<std::atomic<std::uint64_t>> taken;  // counted by libzmq's threads
        std::uint64_t given = 0;
        std::uint64_t told = 0;  // how much of `taken` was reported
        std::uint64_t left() const { return given - taken->load(std::memory_order_relaxed); }
    };
    using ByConnection = std::map<std::string, UnreadReplies, std::less<>>;
    static UnreadReplies& unread_of(ByConnection& all, const SharedBytes& route);

    NodeShared& shared_;
    const Zap& zap_;
    Complaints& complaints_;
    Deliver deliver_;
    ClientGate gate_;
    const std::shared_ptr<ReceiveBudget> budget_;  // shared with libzmq's thread
    zmq::socket_t socket_;
    ByConnection unread_;             // of replies
    ByConnection streams_;            // of long messages that answer no single request
    std::uint64_t streams_left_ = 0;  // bytes of them that are unread, as of the last burst
    ShortMessages short_messages_;
    RouteCache routes_, keys_;
    std::string packed_;          // the current request's route, kept for its memory
    std::size_t last_burst_ = 0;  // its number of requests

    // The short bodies of a burst share one piece of memory: none of them should be kept for long.
    struct Short {
        std::size_t request;  // in the burst
        std::size_t begin;    // of its body
    };
    std::string short_bytes_;
    std::vector<Short> short_bodies_;
    std::vector<std::string_view> opened_;  // the requests of the current parcel
    Parcel parcel_;                         // of replies
    Frames incoming_;
    Frames outgoing_;
};

}  // namespace raftbus
