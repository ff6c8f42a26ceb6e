// SPDX-License-Identifier: MPL-2.0
// leader_proposals: the part of the leader that takes proposals. Most are appended at once. Large
// values may wait for the throttle; a huge body goes to peers and disks ahead of its entry, so that
// the entries after it do not wait for it. What waits when the leadership ends is never appended,
// which its gateway learns from the next term.
#include <algorithm>

#include "actors/replicator/leader/leader.hpp"
#include "messages/crc32c.hpp"
#include "messages/text.hpp"

namespace raftbus {

std::optional<Refusal> Leader::propose(const Propose& propose, const Envelope& envelope) {
    if (propose.term != term_) return Refusal::not_leader;
    const std::string_view body = propose.body.view();
    const bool intact = envelope.from.node == self_ ||
                        (crc32c(body) == propose.body_crc && policy_.checksums_match(body));
    if (!context_.found(intact && policy_.valid(body, propose.count))) {
        context_.log(LogLevel::error, "a proposal that cannot be read: " + to_text(envelope.from));
        return Refusal::unsupported;
    }
    if (transfer_.under_way()) return Refusal::transferring;
    if (const auto refusal = refusal_for_room(body)) return refusal;
    const BatchHeader header{.kind = BatchKind::commands,
                             .count = propose.count,
                             .origin = envelope.from.node,
                             .proposal = propose.proposal,
                             .body_crc = propose.body_crc};
    const Moment now = context_.now();
    const Accepted accepted{{header, propose.body}, envelope.request, now};
    const bool large = body.size() / propose.count >= options_.throttle.command_bytes;
    const bool waits =
        huge(accepted.batch) || (large && (!throttled_.empty() || something_is_behind()));
    if (log_.uncommitted_bytes() + (waits ? waiting_bytes_ : 0) > options_.uncommitted_bytes_max)
        return Refusal::busy;
    const bool jammed = !huge_.empty() && now - huge_.front().since > options_.pieces.wait_max;
    if (jammed && huge(accepted.batch)) return Refusal::busy;
    if (waits)
        hold(accepted);
    else
        append(accepted);
    return std::nullopt;
}

std::optional<Refusal> Leader::refusal_for_room(std::string_view body) {
    if (log_.out_of_space()) return Refusal::no_space;
    const std::uint64_t own = body.size() + Batch().bytes(), all = outstanding_bytes() + own;
    Room room = room_for(all, /*essential=*/false);
    if (room == Room::enough) return std::nullopt;
    const bool essential = context_.found(policy_.allowed_when_full(body));
    if (essential) room = room_for(all, essential);
    if (room == Room::enough) return std::nullopt;
    if (room == Room::not_known_yet) return Refusal::transferring;  // the gateway tries again
    if (room_for(own, essential) == Room::lacking)
        log_.want_room();
    else if (essential)
        return Refusal::busy;
    return Refusal::no_space;
}

// Once some node lacks the room, only peers that keep up count. The free space of a peer that waits
// for a snapshot commits nothing.
Leader::Room Leader::room_for(std::uint64_t bytes, bool essential) const {
    const auto fits = [&](const LogRoom& log) {
        return (essential || !log.nearly_full) && bytes <= log.room.value_or(bytes);
    };
    const auto no_doubt = [&](const auto& one) {
        return fits(one.second.room) && (one.second.disk || !voter_nearly_full_);
    };
    const bool own = fits(log_.room());
    if (own && std::ranges::all_of(peers_, no_doubt)) return Room::enough;
    const auto room_of = [&](NodeId node) {
        if (node == self_) return own ? Room::enough : Room::lacking;
        const PeerProgress& peer = peers_.at(node);
        if (!peer.connected || !fits(peer.room) || snapshots_.sending_to(node) ||
            context_.now() - peer.heard() > options_.election_timeout_min)
            return Room::lacking;
        const bool keeps_up = !peer.probing() && (!peer.room.room || peer.next() > log_.commit());
        return keeps_up ? Room::enough : Room::not_known_yet;
    };
    return reached_by_majorities(voter_sets_, room_of);
}

void Leader::append(const Accepted& accepted) {
    append(accepted.batch.header, accepted.batch.body, accepted.request);
    if (auto peer = peers_.find(accepted.batch.header.origin); peer != peers_.end())
        peer->second.commit_wanted = log_.last().index;
}

void Leader::hold(const Accepted& accepted) {
    const Batch& batch = accepted.batch;
    answered_[batch.header.origin].keep(batch.header.proposal);
    waiting_bytes_ += batch.bytes();
    (huge(batch) ? huge_ : throttled_).push_back(accepted);
}

Leader::Accepted Leader::release_first(std::deque<Accepted>& waiting) {
    Accepted first = std::move(waiting.front());
    waiting.pop_front();
    waiting_bytes_ -= first.batch.bytes();
    answered_[first.batch.header.origin].release(first.batch.header.proposal);
    return first;
}

void Leader::append_waiting() {
    if (transfer_.under_way()) return;
    const Moment now = context_.now();
    const bool behind = something_is_behind();
    if (const auto rest = throttle_.update(behind, log_.commit(), now))
        context_.set_timer(kRestTimer, *rest);
    const auto admit = [&](const Accepted& accepted, Moment since) {
        append(accepted);
        if (behind) throttle_.admitted(accepted.batch.bytes(), log_.last().index, since);
    };
    if (ahead_ && body_has_arrived())
        admit(release_first(huge_), std::exchange(ahead_, std::nullopt)->began);
    if (!ahead_ && !huge_.empty() && throttle_.open()) {
        const Batch& batch = huge_.front().batch;
        ahead_ = Ahead{.began = now};
        context_.tell(ActorName::storage, Sideload{batch.header.body_name(), batch.body});
    }
    while (!throttled_.empty() && throttle_.open()) admit(release_first(throttled_), now);
}

// A peer that makes no progress would gain nothing from a slower load.
bool Leader::something_is_behind() const {
    constexpr Duration kStuckAfter = 2s;
    if (!options_.throttle.enabled) return false;
    if (log_.state_overloaded() || snapshots_.holds_log_at()) return true;
    return std::ranges::any_of(peers_, [&](const auto& one) {
        const PeerProgress& peer = one.second;
        return peer.connected && peer.advanced && context_.now() - *peer.advanced < kStuckAfter &&
               (peer.overloaded || peer.next() <= log_.commit());
    });
}

// ---- huge bodies

bool Leader::huge(const Batch& batch) const {
    return batch.body.size() >= options_.pieces.huge_bytes &&
           batch.header.kind == BatchKind::commands &&
           log_.committed_configuration().configuration.version >= kKnowsPieces;
}

// A majority has the first huge body. The others get as long again, so that their clients do not
// wait for it either.
bool Leader::body_has_arrived() {
    const BodyName name = huge_.front().batch.header.body_name();
    const auto gets = [&](const PeerProgress& peer) {
        return peer.body && peer.body->name() == name;
    };
    const auto has = [&](const PeerProgress& peer) { return gets(peer) && peer.body->ready(); };
    const Moment now = context_.now();
    if (!ahead_->due && reached_by_quorum(int{ahead_->sideloaded}, has))
        ahead_->due = now + std::min(now - ahead_->began, options_.election_timeout_min);
    if (!ahead_->due) return false;
    const auto lacks = [&](const auto& one) { return gets(one.second) && !has(one.second); };
    return now >= *ahead_->due || (ahead_->sideloaded && std::ranges::none_of(peers_, lacks));
}

// Sends pieces of the batch's body, in place of any other. True: the peer has all of it.
bool Leader::send_body(NodeId node, PeerProgress& peer, const Batch& batch) {
    const BodyName name = batch.header.body_name();
    if (!peer.body || peer.body->name() != name)
        peer.body.emplace(term_, name, batch.body, options_.pieces, context_.now());
    while (auto piece = peer.body->next(context_.now()))
        context_.send({node, ActorName::replicator}, *std::move(piece));
    return peer.body->ready();
}

// The body of an entry that the peer lacks comes first.
void Leader::send_body_ahead(NodeId node, PeerProgress& peer) {
    const bool keeps_up = peer.connected && !peer.probing() && !peer.huge_batch &&
                          peer.next() > std::max(log_.commit(), last_huge_);
    if (ahead_ && keeps_up) send_body(node, peer, huge_.front().batch);
}

void Leader::on(const BodyPieceReply& reply, NodeId from) {
    const auto found = peers_.find(from);
    if (found != peers_.end() && found->second.body) found->second.body->on(reply, context_.now());
}

void Leader::on(const Sideloaded& done) {
    if (ahead_ && done.name == huge_.front().batch.header.body_name()) ahead_->sideloaded = true;
}

}  // namespace raftbus
