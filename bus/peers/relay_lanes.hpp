// SPDX-License-Identifier: MPL-2.0
// relay_lanes: the inproc sockets between the bus and a relay, which carries the connections
// between nodes in place of libzmq's own thread.
//
// Each side sends on a DEALER and receives on a ROUTER. One more frame names the connection of a
// message. The same lanes report the state of the connections, so a report never overtakes a
// message. Must not know: how the relay reaches other nodes.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "base/os/event_source.hpp"
#include "base/os/strand.hpp"
#include "base/os/thread_limit.hpp"
#include "bus/lane.hpp"

namespace raftbus {

// Each note has a number: that of an outgoing link, unless its comment names another one.
enum class RelayNote : std::uint8_t {
    // From the bus to the relay.
    port_opened,  // The peer port accepts incoming connections. This note is the first.
    port_closed,  // All connections end. This note is the last.
    connect,      // The relay connects the link, and connects it again after each failure.
    disconnect,
    outgoing,     // The frames are a message for the link.
    port_answer,  // The frames are an answer on the incoming connection with this number.
    // From the relay to the bus.
    accepted,     // The frame is the descriptor of the incoming connection with this number.
    incoming,     // The frames are a message on the incoming connection with this number.
    link_answer,  // The frames are an answer on the link.
    dropped,      // An outgoing message had no connection, or too many waited.
    dialled,      // An attempt to connect has begun.
    up,           // Its handshake is complete.
    garbled,      // The other end does not speak ZMTP.
    lost,         // The attempt or the connection has ended.
};

// The lanes have a context of their own, because a relay outlives the node's context.
class RelayLanes {
public:
    // What one side sees. Only that side's strand may use it.
    //
    // Invariant: a side sends only after the other one has attached.
    class End final : public EventSource {
    public:
        // Frame 0 is the routing id of the lane, and any further frames are the message.
        using Handler = std::function<void(RelayNote note, std::uint64_t number, Frames& frames)>;

        End(zmq::context_t& context, const std::string& endpoint, End& other);

        // `reader` is signalled for each note, and calls take(), which calls `handler`.
        void attach(std::shared_ptr<Strand> reader, Handler handler);
        // Leaves `message` empty.
        void send(RelayNote note, std::uint64_t number, Frames& message);
        void send(RelayNote note, std::uint64_t number = 0);

        bool take(std::size_t bound) override;

    private:
        Lane inbox_;
        End& other_;
        std::shared_ptr<Strand> reader_;
        Handler handler_;
        Frames frames_;
    };

    End& bus() { return bus_; }
    End& relay() { return relay_; }

private:
    zmq::context_t context_ = make_zmq_context(/*io_threads=*/0);
    End bus_{context_, "inproc://from-relay", relay_}, relay_{context_, "inproc://to-relay", bus_};
};

}  // namespace raftbus
