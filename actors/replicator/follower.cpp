// SPDX-License-Identifier: MPL-2.0
#include "actors/replicator/follower.hpp"

#include <algorithm>
#include <utility>

namespace raftbus {
namespace {

bool sound(const Batch& batch) {
    if (!intact(batch)) return false;
    return batch.header.kind != BatchKind::config || decode_configuration(batch.body.view()).ok();
}

}  // namespace

bool Follower::on(const AppendEntries& append, const Envelope& envelope) {
    if (!contiguous(append.batches, append.previous.index.next())) return false;
    if (!context_.found(std::ranges::all_of(append.batches, sound))) return false;
    if (!append.batches.empty() && append.batches.back().header.term > append.term) return false;
    leader_ = envelope.from.node;
    if (log_.installing()) return true;  // the leader will send it again

    // Up to the commit index all logs are the same, even where this one no longer knows the terms.
    const LogTail& tail = log_.tail();
    const bool known = append.previous.index <= log_.commit() ||
                       tail.term_at(append.previous.index) == append.previous.term;
    if (!known) {
        refuse(append.previous);
        return true;
    }
    const LogIndex end =
        append.batches.empty() ? append.previous.index : append.batches.back().header.last();
    if (!merge_entries(append.batches, envelope.request) || end > log_.last().index) return false;
    matched_ = std::max(matched_, end);
    commit_to(append.commit);
    owed_ = end;
    return true;
}

void Follower::refuse(EntryId previous) {
    CHECK(previous.index > log_.commit(), "committed entries match those of any leader");
    const LogRoom room = log_.room();
    reply(AppendEntriesReply{term_,
                             Conflict{previous.index, log_.tail().newest_not_after(previous)},
                             disk_, room.nearly_full, room.room});
}

// Raft Figure 2, steps 3 and 4. Entries that the log has already are kept, and so is what follows
// them: a message that arrives late must not shorten the log. False if the entries do not fit this
// log; some may have been taken.
bool Follower::merge_entries(const std::vector<Batch>& batches, RequestId request) {
    CHECK(!log_.installing(), "the log does not change while a snapshot may replace it");
    for (const Batch& batch : batches) {
        const LogIndex first = batch.header.first;
        if (first <= log_.commit()) continue;
        const auto own = log_.tail().term_at(first);
        if (own == batch.header.term) continue;
        if (own && !log_.tail().may_truncate_from(first)) return false;
        if (own && first <= matched_) return false;  // the leader has other entries than it had
        if (own) log_.truncate_from(first);
        const EntryId last = log_.last();
        if (first != last.index.next() || batch.header.term < last.term) return false;
        log_.append(batch, request);
    }
    return true;
}

void Follower::on(const Heartbeat& heartbeat, NodeId leader, const Offer& offer) {
    leader_ = leader;
    alarms_ = heartbeat.alarms;
    commit_to(heartbeat.commit);
    if (heartbeat.room_wanted) log_.want_room();
    if (std::exchange(answered_, heartbeat.round) == heartbeat.round) return;
    const LogRoom room = log_.room();
    const auto drift = offer.promised > 0s ? std::optional(offer.drift) : std::nullopt;
    reply(HeartbeatReply{.term = term_,
                         .round = heartbeat.round,
                         .last = matched_,
                         .matched = acknowledged(),
                         .priority = offer.priority,
                         .disk = disk_,
                         .state_wanted = log_.state_wanted(),
                         .promised = offer.promised,
                         .overloaded = log_.state_overloaded(),
                         .nearly_full = room.nearly_full,
                         .room = room.room,
                         .drift = drift,
                         .applied = log_.applied()});
}

// ---- snapshots

void Follower::on(const InstallSnapshot& piece, NodeId leader) {
    leader_ = leader;
    const SnapshotName& snapshot = piece.snapshot;
    if (!log_.needs_snapshot(snapshot.last.index))
        return reply(InstallSnapshotReply{term_, snapshot, snapshot.size, true});
    if (log_.installing()) return;  // answered when that is done
    context_.tell(ActorName::state_machine,
                  WriteSnapshot{snapshot, piece.offset, piece.crc, piece.bytes});
}

// A snapshot of an earlier leader is as good, since it covers only committed entries. But if this
// node no longer needs it, it would take the state back.
void Follower::on(const SnapshotWritten& written) {
    const SnapshotName& snapshot = written.snapshot;
    const bool whole = written.received == snapshot.size;
    if (log_.installing() || !leader_) return;
    if (whole && log_.needs_snapshot(snapshot.last.index)) return log_.install(snapshot);
    reply(InstallSnapshotReply{term_, snapshot, written.received, whole, written.declined});
}

// The snapshot's last entry is committed, so it is in the log of any leader.
void Follower::on(const StateInstalled& installed) {
    if (matched_ > log_.last().index) {  // a broken leader's snapshot has replaced its own entries
        matched_ = told_ = LogIndex();
        owed_.reset();
    }
    if (installed.installed) matched_ = std::max(matched_, installed.snapshot.last.index);
    if (!leader_) return;
    const std::uint64_t received = installed.installed ? installed.snapshot.size : 0;
    reply(InstallSnapshotReply{term_, installed.snapshot, received, installed.installed,
                               !installed.installed});
}

// Not beyond the match with this leader: the rest may be from another one (Raft Figure 2, step 5).
void Follower::commit_to(LogIndex leader_commit) {
    CHECK(matched_ <= log_.last().index, "entries that match are never truncated");
    log_.commit_to(std::min(leader_commit, matched_));
}

// Design rule 5: what matches the leader's log and is durable.
LogIndex Follower::acknowledged() const {
    return std::min(matched_, log_.durable());
}

void Follower::acknowledge() {
    if (!leader_) return;
    CHECK(told_ <= matched_, "the match with one leader never falls");
    CHECK(owed_.value_or(matched_) <= matched_, "a reply is owed for entries that were taken");
    const LogIndex safe = acknowledged();
    const bool news = safe > told_;
    const bool owes_reply = owed_ && safe >= *owed_;
    if (!news && !owes_reply) return;
    const Cause cause = log_.cause_for(told_, safe);
    told_ = std::max(told_, safe);
    if (owes_reply) owed_.reset();
    const LogRoom room = log_.room();
    context_.send({leader_, ActorName::replicator},
                  AppendEntriesReply{term_, Matched{safe}, disk_, room.nearly_full, room.room},
                  cause);
}

}  // namespace raftbus
