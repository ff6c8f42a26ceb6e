// SPDX-License-Identifier: MPL-2.0
#include "actors/body_transfer.hpp"

#include <algorithm>

#include "base/check.hpp"

namespace raftbus {

std::optional<BodyPiece> BodyTransfer::next(Moment now) {
    CHECK(!body_.empty());
    if (ready_) return std::nullopt;
    if (now - heard_ >= patience_) {
        heard_ = now;
        patience_ = std::min(2 * patience_, kPatienceMax);
        sent_ = std::min(received_, body_.size() - 1);  // the last byte asks whether it is ready
    }
    if (sent_ == body_.size() || sent_ >= received_ + kPiecesInFlight * piece_bytes_)
        return std::nullopt;
    const std::string_view bytes = body_.view().substr(sent_, piece_bytes_);
    const std::uint64_t offset = std::exchange(sent_, sent_ + bytes.size());
    return BodyPiece{term_, name_, body_.size(), offset, body_.part(bytes)};
}

void BodyTransfer::on(const BodyPieceReply& reply, Moment now) {
    if (reply.term != term_ || reply.name != name_ || reply.received > body_.size()) return;
    ready_ = ready_ || reply.ready;
    if (reply.received > received_) heard_ = now;
    // A receiver that has dropped the body says less than before. The next repeat begins there.
    received_ = reply.received;
    sent_ = std::max(sent_, received_);
}

}  // namespace raftbus
