// SPDX-License-Identifier: MPL-2.0
#include "actors/replicator/leader/snapshot_sender.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "messages/text.hpp"

namespace raftbus {
namespace {

// For how long the log is kept for a peer that makes no progress with its snapshot.
constexpr Duration kHoldLogFor = 10s;
// How much log is kept for it at most: this many times the snapshot, or that many bytes.
constexpr std::uint64_t kHoldLogTimes = 4;
constexpr std::uint64_t kHoldLogBytes = 1 << 30;
// After this many declined snapshots, a peer is offered one without the history. The peer drops its
// own history after the first one.
constexpr std::uint64_t kDeclinesWithHistory = 2;
// A peer whose log has had no room for this long is offered a snapshot.
constexpr Duration kStuckWithoutRoomAfter = 3s;
// A needless repeat occupies a slow link for so long that a short gap in its signs must cause none.
constexpr Duration kSlowLinkPatience = 6s;

}  // namespace

SnapshotSender::SnapshotSender(Context& context, const RaftOptions& options, Term term)
    : context_(context),
      options_(options),
      term_(term),
      earned_at_(context.now()),
      leads_since_(context.now()) {}

void SnapshotSender::begin(NodeId peer, LogIndex at_least) {
    if (sending_to(peer)) return;
    add(peer, at_least, Purpose::catch_up);
    context_.report(LogLevel::info, {Incident::snapshot_begun, term_, peer},
                    to_text(peer) + " needs compacted entries: sending a snapshot");
}

void SnapshotSender::begin_repair(NodeId peer, LogIndex at_least) {
    end_relief(peer);
    if (feeds_.contains(peer)) return;
    add(peer, at_least, Purpose::repair);
    context_.log(LogLevel::warning,
                 "the state of " + to_text(peer) + " is damaged: sending a snapshot");
}

void SnapshotSender::relieve_if_stuck(NodeId node, const PeerProgress& peer, LogIndex commit) {
    if (peer.room.room != 0U || peer.match() >= commit) return end_relief(node);
    const bool tried = peer.snapshot_at == peer.match();
    const Duration stuck = context_.now() - peer.advanced.value_or(leads_since_);
    if (!peer.connected || tried || stuck < kStuckWithoutRoomAfter || feeds_.contains(node)) return;
    add(node, commit, Purpose::relief);
    context_.log(LogLevel::warning, "the log of " + to_text(node) +
                                        " has no disk space for entries: sending a snapshot");
}

void SnapshotSender::end_relief(NodeId peer) {
    const auto feed = feeds_.find(peer);
    if (feed == feeds_.end() || feed->second.purpose != Purpose::relief) return;
    feeds_.erase(feed);
    close_if_unused();
}

// An open snapshot keeps the files of deleted keys on this node's disk.
void SnapshotSender::close_if_unused() {
    if (std::ranges::all_of(feeds_, [](const auto& one) { return one.second.declined; }))
        context_.tell(ActorName::state_machine, ReadSnapshot{});
}

void SnapshotSender::on_declined(NodeId peer, Feed& feed) {
    if (!feed.backoff.begun())
        context_.log(LogLevel::warning,
                     to_text(peer) + " cannot take the snapshot, and its log says why: it is " +
                         "offered a newer one every few seconds");
    feed.backoff.pause(context_.now());
    feed.declined = true;
    ++feed.declines;
    feed.reading = false;
    feed.snapshot = {};
    feed.acked = 0;
    rewind(feed);
    close_if_unused();
}

void SnapshotSender::add(NodeId peer, LogIndex at_least, Purpose purpose) {
    CHECK(at_least, "a snapshot covers at least one entry");
    Feed& feed = feeds_[peer] = {};
    feed.at_least = at_least;
    feed.purpose = purpose;
    feed.heard = feed.progressed = context_.now();
}

// What follows the bytes that the peer has is sent again.
void SnapshotSender::rewind(Feed& feed) {
    CHECK(feed.acked <= feed.snapshot.size, "a peer has no more than the whole snapshot");
    feed.next = feed.acked;
    feed.in_flight = 0;
}

void SnapshotSender::connection_changed(NodeId peer, bool connected) {
    const auto feed = feeds_.find(peer);
    if (feed == feeds_.end()) return;
    feed->second.connected = connected;
    feed->second.heard = context_.now();
    rewind(feed->second);
}

void SnapshotSender::still_under_way(NodeId peer) {
    const auto feed = feeds_.find(peer);
    if (feed == feeds_.end() || feed->second.in_flight == 0) return;
    feed->second.heard = feed->second.progressed = context_.now();
    feed->second.is_slow = true;
}

void SnapshotSender::resend_unanswered(LogIndex commit) {
    for (auto& [peer, feed] : feeds_) {
        if (feed.declined && !feed.backoff.pausing(context_.now())) {
            feed.declined = false;
            feed.at_least = std::max(feed.at_least, commit);
        }
        const Duration silence = context_.now() - feed.heard;
        if (silence < options_.election_timeout_min ||
            (feed.is_slow && silence < kSlowLinkPatience))
            continue;
        feed.heard = context_.now();
        feed.reading = false;
        rewind(feed);
    }
}

void SnapshotSender::earn() {
    const Duration passed = context_.now() - earned_at_;
    const std::uint64_t rate = options_.snapshot_bytes_per_second;
    const std::uint64_t earned = rate * static_cast<std::uint64_t>(passed.count()) / 1'000'000;
    if (earned == 0) return;
    earned_at_ = context_.now();
    // At most two heartbeat intervals' worth is saved up: more would allow a burst above the rate.
    const auto saved = static_cast<std::uint64_t>(2 * options_.heartbeat.count());
    const std::uint64_t most = std::max(rate * saved / 1'000'000, options_.snapshot_piece_bytes);
    budget_bytes_ = std::min(budget_bytes_ + static_cast<std::int64_t>(earned),
                             static_cast<std::int64_t>(most));
}

// Once everything is sent, the peer installs the snapshot and then answers.
bool SnapshotSender::may_read(const Feed& feed) const {
    const bool all_sent = feed.snapshot.id && feed.next == feed.snapshot.size;
    return feed.connected && !feed.declined && !feed.reading && !all_sent && budget_bytes_ > 0 &&
           feed.in_flight < options_.snapshot_in_flight_max;
}

void SnapshotSender::drained() {
    if (feeds_.empty()) return;
    earn();
    for (auto& [peer, feed] : feeds_)
        if (may_read(feed)) read(peer, feed);
}

void SnapshotSender::read(NodeId peer, Feed& feed) {
    feed.reading = true;
    context_.tell(ActorName::state_machine,
                  ReadSnapshot{.peer = peer,
                               .at_least = feed.at_least,
                               .id = feed.snapshot.id,
                               .offset = feed.next,
                               .bytes_max = options_.snapshot_piece_bytes,
                               .without_history = feed.declines >= kDeclinesWithHistory});
}

void SnapshotSender::on(const SnapshotRead& read) {
    const auto found = feeds_.find(read.peer);
    if (found == feeds_.end() || !found->second.reading) return;
    Feed& feed = found->second;
    feed.reading = false;
    if (feed.snapshot.id != read.snapshot.id) {
        if (read.offset != 0) return;
        feed.snapshot = read.snapshot;
        feed.log_bytes = log_bytes_;
        feed.began = feed.progressed = context_.now();
        feed.acked = 0;
        rewind(feed);
    }
    if (read.offset != feed.next || !feed.connected) return;  // asked for before a rewind
    feed.next += read.bytes.size();
    CHECK(feed.next <= feed.snapshot.size, "no piece reaches beyond the snapshot's end");
    ++feed.in_flight;
    budget_bytes_ -= static_cast<std::int64_t>(read.bytes.size());
    context_.send({read.peer, ActorName::replicator},
                  InstallSnapshot{term_, feed.snapshot, read.offset, read.crc, read.bytes});
}

std::optional<EntryId> SnapshotSender::on(const InstallSnapshotReply& reply, NodeId from) {
    const auto found = feeds_.find(from);
    if (found == feeds_.end() || found->second.declined ||
        reply.snapshot.id != found->second.snapshot.id)
        return std::nullopt;
    Feed& feed = found->second;
    feed.heard = context_.now();
    if (reply.installed) {
        context_.report(LogLevel::info, {Incident::snapshot_ended, term_, from},
                        to_text(from) + " has the snapshot up to " + to_text(feed.snapshot.last));
        const auto last =
            feed.purpose == Purpose::repair ? std::nullopt : std::optional(feed.snapshot.last);
        feeds_.erase(found);
        return last;
    }
    if (reply.declined) {
        on_declined(from, feed);
        return std::nullopt;
    }
    feed.in_flight -= std::min<std::uint64_t>(feed.in_flight, 1);
    const bool lost_some = reply.received < feed.acked;  // its process was restarted
    const bool further = reply.received > feed.next;     // it already had more than was sent
    if (reply.received > feed.acked) feed.progressed = context_.now();
    feed.acked = std::min(reply.received, feed.snapshot.size);
    if (lost_some || further) rewind(feed);
    return std::nullopt;
}

// The last piece is answered only when the snapshot is installed, which may take a few times as
// long as the transfer.
Duration SnapshotSender::patience(const Feed& feed) const {
    const bool installs =
        feed.connected && feed.acked + options_.snapshot_piece_bytes >= feed.snapshot.size;
    return kHoldLogFor + (installs ? 4 * (feed.progressed - feed.began) : Duration());
}

std::optional<LogIndex> SnapshotSender::holds_log_at() const {
    std::optional<LogIndex> lowest;
    for (const auto& [peer, feed] : feeds_)
        if (feed.snapshot.id && context_.now() - feed.progressed < patience(feed) &&
            log_bytes_ - feed.log_bytes <=
                std::max(kHoldLogTimes * feed.snapshot.size, kHoldLogBytes))
            lowest = std::min(lowest.value_or(feed.snapshot.last.index), feed.snapshot.last.index);
    return lowest;
}

}  // namespace raftbus
