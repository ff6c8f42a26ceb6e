// SPDX-License-Identifier: MPL-2.0
// body_receiver: puts huge bodies together from their pieces, and keeps each until the message that
// names it comes. A body may be dropped at any time: its sender finds out, and sends it again.
//
// Owns: one body from each of a few senders. Must not know: what a body holds; its checksum is
// verified where it is used, like that of any other.
// Sends: BodyPieceReply (the senders); Sideload (storage).
#pragma once

#include <map>
#include <memory>
#include <optional>

#include "actors/context.hpp"

namespace raftbus {

class BodyReceiver {
public:
    static constexpr std::size_t kSendersMax = 4;             // further ones have to try again
    static constexpr std::uint64_t kBodyBytesMax = 64 << 20;  // as of a frame between nodes
    // On a slow link, the entry waits behind all that was sent during the body's last pieces.
    static constexpr Duration kKeepFor = std::chrono::seconds(60);

    explicit BodyReceiver(Context& context) : context_(context) {}

    // A gateway's body is ready when it is whole; a leader's when storage has written it, too.
    void on(const BodyPiece& piece, Address from);
    void on(const Sideloaded& done);
    // A slow link carries a message of that node, which may be the next piece.
    void arriving_from(NodeId node);
    // Hands the body over; nullopt if it is not here, or not all of it.
    std::optional<SharedBytes> take(NodeId from, const BodyName& name);
    // Drops the bodies of which nothing was heard for kKeepFor.
    void forget_old();
    void clear() { bodies_.clear(); }

private:
    struct Incoming {
        Address from;
        BodyPieceReply state;
        std::uint64_t size = 0;
        std::shared_ptr<char[]> memory;
        Moment heard = {};

        bool whole() const { return state.received == size; }
        SharedBytes body() const { return {memory, {memory.get(), size}}; }
        RAFTBUS_STATE(from, state, size, memory, heard);
    };
    Incoming* body_for(const BodyPiece& piece, Address from);
    void add(Incoming& incoming, const BodyPiece& piece);

    Context& context_;
    std::map<NodeId, Incoming> bodies_;
    RAFTBUS_STATE(bodies_);
};

}  // namespace raftbus
