// SPDX-License-Identifier: MPL-2.0
// peer_bridge: the relay's side of the node's connections to its peers. It turns the messages on
// the relay lanes into the bytes of ZMTP and back, so a peer cannot tell it from libzmq.
//
// Owns: when a link connects, and when a silent connection ends. Must not know: sockets and TLS.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "bus/peers/link_options.hpp"
#include "bus/peers/relay_lanes.hpp"
#include "etcd/relay/splice.hpp"

namespace raftbus::etcd {

// After attach(), only the relay's strand uses the bridge. The bridge must outlive its ends.
//
// Invariants: a link has at most one connection. The bus gets `lost` after each `dialled`, unless
// it has disconnected the link.
class PeerBridge {
public:
    // The relay must advance the connection with this number before its turn ends.
    using OnOutput = std::function<void(std::uint64_t connection)>;

    PeerBridge(const LinkOptions& options, OnOutput on_output);
    PeerBridge(PeerBridge&&) = delete;

    RelayLanes& lanes() { return lanes_; }
    void attach(std::shared_ptr<Strand> relay);

    // Each turn begins with this call.
    void begin_turn(Moment now) { now_ = now; }
    // Takes the notes of the bus, sends the pings, and gives up the silent connections.
    void advance();
    std::optional<Moment> next_due() const;

    // Returns the local end for an incoming connection, or null while the node's port is closed.
    // The bus learns the connection's descriptor, to see whether its bytes arrive slowly.
    std::unique_ptr<LocalEnd> accept(std::uint64_t connection, int descriptor);
    // Returns the links that need a connection now. The relay must call dial() for each of them.
    std::vector<std::uint64_t> links_to_dial() const;
    // Returns the local end for the link's next connection. The attempt fails if it is destroyed.
    std::unique_ptr<LocalEnd> dial(std::uint64_t link, std::uint64_t connection);

private:
    class End;
    struct Link {
        End* end = nullptr;  // It is null between two connections.
        Moment dial_at;      // The next connection begins then.
        Duration pause{};    // It doubles with each failed attempt, and is 0 after a success.
    };

    void on_note(RelayNote note, std::uint64_t number, Frames& frames);
    void on_up(std::uint64_t link);
    void on_closed(const End& end);

    const LinkOptions options_;
    const OnOutput on_output_;
    RelayLanes lanes_;
    bool port_open_ = false;
    bool notes_left_ = false;  // The last turn has not taken all notes.
    std::map<std::uint64_t, Link> links_;
    std::map<std::uint64_t, End*> ends_;  // All ends that exist, by their connections.
    Moment now_;
    Moment ping_at_;  // All links send their pings together, which takes one wake-up.
};

}  // namespace raftbus::etcd
