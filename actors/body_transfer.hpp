// SPDX-License-Identifier: MPL-2.0
// body_transfer: one huge body on its way to one node, in pieces. Only a few are in flight, so that
// heartbeats, votes and other writes on the same connection pass it. A value.
//
// Owns: how much the receiver has. Must not know: who that is, what follows the body.
#pragma once

#include <optional>
#include <utility>

#include "actors/options.hpp"
#include "messages/raft/raft.hpp"

namespace raftbus {

class BodyTransfer {
public:
    static constexpr std::uint64_t kPiecesInFlight = 4;
    // How long the receiver may be silent at first; it doubles with each repeat. The bus needs less
    // time to report a slow link.
    static constexpr Duration kPatience = 400ms, kPatienceMax = 16 * kPatience;

    BodyTransfer() = default;  // for a picture to fill
    // The body is not empty.
    BodyTransfer(Term term, BodyName name, SharedBytes body, const PieceOptions& options,
                 Moment now)
        : term_(term),
          name_(name),
          body_(std::move(body)),
          piece_bytes_(options.piece_bytes),
          heard_(now) {}

    const BodyName& name() const { return name_; }
    // The receiver has said that the message which names the body may follow.
    bool ready() const { return ready_; }
    // The next piece to send, if there is one now. Repeats what has not been answered for long.
    std::optional<BodyPiece> next(Moment now);
    // A slow link still carries the pieces, so repeating them would only lengthen its queue.
    void still_under_way(Moment now) {
        heard_ = now;
        patience_ = kPatienceMax;
    }
    // Ignores replies about other bodies.
    void on(const BodyPieceReply& reply, Moment now);

private:
    Term term_;
    BodyName name_;
    SharedBytes body_;
    std::uint64_t piece_bytes_ = 0;
    std::uint64_t received_ = 0, sent_ = 0;  // bytes
    bool ready_ = false;
    Moment heard_;
    Duration patience_ = kPatience;
    RAFTBUS_STATE(term_, name_, body_, piece_bytes_, received_, sent_, ready_, heard_, patience_);
};

}  // namespace raftbus
