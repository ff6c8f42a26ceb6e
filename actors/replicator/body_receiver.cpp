// SPDX-License-Identifier: MPL-2.0
#include "actors/replicator/body_receiver.hpp"

namespace raftbus {

void BodyReceiver::on(const BodyPiece& piece, Address from) {
    const bool fits = piece.size <= kBodyBytesMax && piece.offset < piece.size &&
                      piece.bytes.size() <= piece.size - piece.offset;
    if (!fits) return;
    Incoming* incoming = body_for(piece, from);
    if (!incoming) return context_.send(from, BodyPieceReply{piece.term, piece.name, 0, false});
    incoming->heard = context_.now();
    add(*incoming, piece);
    context_.send(from, incoming->state);
}

// A first piece takes the place of its sender's earlier body. Null: the piece is of no use.
BodyReceiver::Incoming* BodyReceiver::body_for(const BodyPiece& piece, Address from) {
    const auto found = bodies_.find(from.node);
    const bool known = found != bodies_.end();
    if (known && found->second.state.name == piece.name && found->second.size == piece.size)
        return &found->second;
    if (piece.offset > 0 || (!known && bodies_.size() == kSendersMax)) return nullptr;
    return &(bodies_[from.node] = {from,
                                   {piece.term, piece.name, 0, false},
                                   piece.size,
                                   std::make_shared_for_overwrite<char[]>(piece.size)});
}

void BodyReceiver::add(Incoming& incoming, const BodyPiece& piece) {
    std::uint64_t& received = incoming.state.received;
    if (piece.offset != received) return;
    received += piece.bytes.view().copy(incoming.memory.get() + piece.offset, piece.bytes.size());
    if (!incoming.whole()) return;
    if (incoming.from.actor == ActorName::replicator)
        context_.tell(ActorName::storage, Sideload{piece.name, incoming.body()});
    else
        incoming.state.ready = true;
}

void BodyReceiver::on(const Sideloaded& done) {
    for (auto& [node, incoming] : bodies_) {
        if (incoming.state.name != done.name || !incoming.whole()) continue;
        incoming.state.ready = true;
        context_.send(incoming.from, incoming.state);
    }
}

void BodyReceiver::arriving_from(NodeId node) {
    if (const auto found = bodies_.find(node); found != bodies_.end())
        found->second.heard = context_.now();
}

std::optional<SharedBytes> BodyReceiver::take(NodeId from, const BodyName& name) {
    const auto found = bodies_.find(from);
    if (found == bodies_.end() || found->second.state.name != name || !found->second.whole())
        return std::nullopt;
    return bodies_.extract(found).mapped().body();
}

void BodyReceiver::forget_old() {
    std::erase_if(bodies_,
                  [&](const auto& one) { return context_.now() - one.second.heard > kKeepFor; });
}

}  // namespace raftbus
