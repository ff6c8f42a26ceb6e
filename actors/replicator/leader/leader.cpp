// SPDX-License-Identifier: MPL-2.0
#include "actors/replicator/leader/leader.hpp"

#include <algorithm>
#include <utility>

#include "base/crc32c.hpp"
#include "messages/text.hpp"

namespace raftbus {
namespace {

// For how many election timeouts a removed peer is still sent entries, if it does not say that it
// knows: one that is up needs far less.
constexpr int kDepartingTimeouts = 10;

// Returns true if the reply has a stored promise that outlasts this node's lease. The larger of the
// two nodes' bounds on the clock drift applies to both clocks.
bool covers_lease(const HeartbeatReply& reply, const RaftOptions& options) {
    if (!options.lease || !reply.drift) return false;
    const std::uint64_t drift = std::max(*reply.drift, options.clock_drift_percent);
    return *options.lease <= longest_lease(reply.promised, drift);
}

}  // namespace

Leader::Leader(Context& context, const RaftOptions& options, const BodyPolicy& policy, RaftLog& log,
               Term term, const std::map<NodeId, Versions>& speaks,
               std::map<NodeId, ProposalDedup>& answered)
    : context_(context),
      options_(options),
      policy_(policy),
      self_(context.self().node),
      term_(term),
      log_(log),
      time_(log.cluster_time(), context.wall_time(), context.now()),
      changes_(context, options, log),
      formation_(context, options, log, speaks),
      no_op_(log.last().index.next()),
      last_at_heartbeat_(no_op_),
      transfer_(context, options, log, term),
      digests_(context, term),
      hashes_(context, term, /*of_machine=*/true),
      saves_(context),
      snapshots_(context, options, term),
      queue_(context, options, log, answered),
      pacer_(context, options, log) {}

void Leader::begin(bool voter_nearly_full) {
    voter_nearly_full_ = voter_nearly_full;
    follow_configuration();
    append({.kind = BatchKind::no_op, .count = 1, .origin = self_});
    start_round();
}

// After every burst. Each step uses what the steps before it have appended, committed or found out,
// so that nothing waits for another burst.
void Leader::drained() {
    // The first commit needs the cluster's id.
    if (const auto next = formation_.form(peers_)) append_configuration(*next);
    advance_commit();
    append_waiting();
    // The members change one step at a time, and each step needs the commit of the last one.
    if (const auto next = changes_.next(members_view())) append_configuration(*next);
    if (committed_in_term() && !transfer_.under_way())
        if (const auto next = formation_.complete(peers_)) append_configuration(*next);
    resign_if_not_voter();
    // A round gives its reads the commit index of now. A leader that is the only voter confirms it
    // at once, so this comes before the reads are answered.
    if (rounds_.wanted() && committed_in_term()) begin_round();
    confirm_reads();
    ask_followers_for_reads();
    pace_followers();
    // Answered reads and watches wait for a commit index at their nodes. Entries carry it; a
    // heartbeat does where none are sent.
    for (auto& [node, peer] : peers_) {
        if (!peer.pace.deferred) replicate_to(node, peer);
        send_body_ahead(node, peer);
        const LogIndex commit = std::min(log_.commit(), peer.match());
        if (commit > peer.commit_told &&
            (peer.commit_wanted > peer.commit_told || pacer_.commit_is_due(peer, commit)))
            heartbeat(node, peer);
    }
    pacer_.end_burst(peers_);
    snapshots_.drained();                       // after the peers that need one were found
    forget_departed_peers();                    // after they were sent the commit of their removal
    transfer_.tell_successor(transfer_view());  // after the last entry that it needs was appended
}

// Transfers and membership changes wait for particular peers, not for any quorum.
void Leader::pace_followers() {
    const bool urgent = transfer_.under_way() || queue_.in_transfer() || !changes_.settled(no_op_);
    pacer_.choose(peers_, urgent, [this] {
        return reached_by_quorum(1, [](const PeerProgress& peer) { return peer.pace.prompt; }) == 1;
    });
}

void Leader::on_heartbeat_timer() {
    // Without a quorum another node may lead already, so this one does nothing but step down.
    if (context_.now() - quorum_heard() > options_.election_timeout_min)
        return context_.tell(ActorName::election, QuorumLost{term_});
    for (auto& [node, peer] : peers_) {
        peer.probe_again();
        snapshots_.relieve_if_stuck(node, peer, log_.commit());
    }
    snapshots_.resend_unanswered(log_.commit());
    // Before `last_at_heartbeat_` moves on: a peer that is as far as the log was then keeps up.
    transfer_.yield_to_preferred(transfer_view());
    last_at_heartbeat_ = log_.last().index;
    start_round();
    digests_.ask_if_due(digests_view());
    hashes_.ask_if_due(hashes_view());
    // A transfer begins before a tick might be appended: the successor would have to wait for it.
    transfer_.yield_if_disk_fails(transfer_view());
    transfer_.yield_if_stalled(transfer_view());
    append_tick_if_due();
    // After what may begin a transfer: so proposals are taken for an interval before the next one.
    transfer_.give_up_if_late();
    transfer_.step_down_if_resigning();  // at once if the transfer was just given up
}

// Neither an operator who asks nor a full disk waits for slow followers.
LogIndex Leader::compact_to(const Flushed& flushed) {
    const Moment since = context_.now() - options_.election_timeout_min;
    if (log_.short_of_space()) return flushed.index;
    const LogIndex to =
        flushed.ask ? flushed.index : slow_.compact_to(flushed.index, peers_, since);
    return std::min(to, snapshots_.holds_log_at().value_or(to));
}

// ---- proposals

std::optional<Refusal> Leader::propose(const Propose& propose, const Envelope& envelope) {
    if (const auto refusal = refusal_of(propose, envelope)) return refusal;
    const BatchHeader header{.kind = BatchKind::commands,
                             .count = propose.count,
                             .origin = envelope.from.node,
                             .proposal = propose.proposal,
                             .body_crc = propose.body_crc};
    const AcceptedProposal accepted{{header, propose.body}, envelope.request, context_.now()};
    const bool is_huge = huge(accepted.batch);
    const bool large = propose.body.size() / propose.count >= options_.throttle.command_bytes;
    const bool waits = is_huge || (large && (queue_.has_throttled() || something_is_behind()));
    if (log_.uncommitted_bytes() + (waits ? queue_.bytes() : 0) > options_.uncommitted_bytes_max)
        return Refusal::busy;
    if (is_huge && queue_.jammed()) return Refusal::busy;
    if (waits)
        queue_.add(accepted, is_huge);
    else
        append(accepted);
    return std::nullopt;
}

std::optional<Refusal> Leader::refusal_of(const Propose& propose, const Envelope& envelope) {
    if (propose.term != term_) return Refusal::not_leader;
    const std::string_view body = propose.body.view();
    const bool intact = envelope.from.node == self_ ||
                        (crc32c(body) == propose.body_crc && policy_.checksums_match(body));
    if (!context_.found(intact && policy_.valid(body, propose.count))) {
        context_.log(LogLevel::error, "a proposal that cannot be read: " + to_text(envelope.from));
        return Refusal::unsupported;
    }
    if (transfer_.under_way()) return Refusal::transferring;
    return refusal_for_room(body);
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
        if (!peer.responsive(context_.now(), options_.election_timeout_min) || !fits(peer.room) ||
            snapshots_.sending_to(node))
            return Room::lacking;
        const bool keeps_up = !peer.probing() && (!peer.room.room || peer.next() > log_.commit());
        return keeps_up ? Room::enough : Room::not_known_yet;
    };
    return reached_by_majorities(voter_sets_, room_of);
}

void Leader::append(const AcceptedProposal& accepted) {
    append(accepted.batch.header, accepted.batch.body, accepted.request);
    if (auto peer = peers_.find(accepted.batch.header.origin); peer != peers_.end())
        peer->second.commit_wanted = log_.last().index;
}

void Leader::append_waiting() {
    if (transfer_.under_way()) return;
    queue_.release(something_is_behind(), body_has_arrived(),
                   [this](const AcceptedProposal& proposal) { append(proposal); });
}

// A peer that makes no progress would gain nothing from a slower load.
bool Leader::something_is_behind() const {
    constexpr Duration kStuckAfter = 2s;
    if (!options_.throttle.enabled) return false;
    if (log_.state_overloaded() || snapshots_.holds_log_at()) return true;
    return std::ranges::any_of(peers_, [&](const auto& one) {
        const PeerProgress& peer = one.second;
        return peer.connected && peer.advanced && context_.now() - *peer.advanced < kStuckAfter &&
               (peer.overloaded || (peer.next() <= log_.commit() && !peer.pace.deferred));
    });
}

// ---- huge bodies

bool Leader::huge(const Batch& batch) const {
    return batch.body.size() >= options_.pieces.huge_bytes &&
           batch.header.kind == BatchKind::commands;
}

// Returns whether a huge body has reached enough nodes for its entry to be appended.
bool Leader::body_has_arrived() {
    if (!queue_.in_transfer()) return false;
    const BodyName name = queue_.in_transfer()->header.body_name();
    const auto gets = [&](const PeerProgress& peer) {
        return peer.body && peer.body->name() == name;
    };
    const auto has = [&](const PeerProgress& peer) { return gets(peer) && peer.body->ready(); };
    const auto lacks = [&](const auto& one) { return gets(one.second) && !has(one.second); };
    return queue_.finish_transfer(reached_by_quorum(int{queue_.sideloaded()}, has),
                                  std::ranges::any_of(peers_, lacks));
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
    if (queue_.in_transfer() && keeps_up) send_body(node, peer, *queue_.in_transfer());
}

void Leader::on(const BodyPieceReply& reply, NodeId from) {
    const auto found = peers_.find(from);
    if (found != peers_.end() && found->second.body) found->second.body->on(reply, context_.now());
}

// ---- entries

void Leader::append(BatchHeader header, SharedBytes body, RequestId request) {
    header.first = log_.last().index.next();
    header.term = term_;
    header.leader = self_;
    header.time = time_.at(context_.now());
    Batch batch{header, std::move(body)};
    snapshots_.log_grew(batch.bytes());
    pacer_.appended(batch.bytes());
    if (huge(batch)) last_huge_ = header.last();
    log_.append(std::move(batch), request);
}

// Ticks that only keep the log's time fresh never end, so they must not use up the room that is
// kept for elections.
void Leader::append_tick_if_due() {
    const Moment now = context_.now();
    const WallTime time = time_.at(now);
    const bool due = ticks_.expiry_needs_one(log_, time, now) ||
                     (TickSchedule::clock_needs_one(log_, time, options_.heartbeat) &&
                      room_for(outstanding_bytes() + Batch().bytes(), true) == Room::enough);
    if (!due || transfer_.under_way() || log_.out_of_space()) return;
    ticks_.appended(now, log_.last().index.next(), time);
    append({.kind = BatchKind::tick, .count = 1, .origin = self_});
}

// Raft §5.3, §5.4.2: only entries of this term are committed by counting, and all earlier ones with
// them. This node's log counts as far as it is durable, like any other.
void Leader::advance_commit() {
    if (forming() && !log_.configuration().cluster) return;
    const LogIndex replicated =
        reached_by_quorum(log_.durable(), [](const PeerProgress& peer) { return peer.match(); });
    if (replicated > log_.commit() && log_.tail().term_at(replicated) == term_)
        log_.commit_to(replicated);
}

// ---- replication

namespace {

// The entry that began the newest committed incarnation; 0: it began with the log. That of `raftbus
// recover` was committed by its only voter, even if a node that has just started cannot tell yet.
LogIndex incarnated_at(const RaftLog& log) {
    LogIndex since = log.committed_configuration().configuration.incarnation.since;
    for (const Configurations::Entry* entry : log.configurations().from(log.commit())) {
        const Incarnation& incarnation = entry->configuration.incarnation;
        if (incarnation.cause == Incarnation::Cause::recovered)
            since = std::max(since, incarnation.since);
    }
    return since;
}

}  // namespace

// A node with an empty log gets the state if the log goes back to an earlier incarnation: after
// `raftbus recover` its first entries name another cluster, to which the node would belong as soon
// as it had them.
void Leader::replicate_to(NodeId node, PeerProgress& peer) {
    while (peer.connected && (peer.next() <= log_.last().index || peer.probing())) {
        if (snapshots_.sending_to(node)) return;
        const bool too_old = peer.next() == LogIndex(1) && incarnated_at(log_);
        if (too_old || peer.next() < log_.tail().first())
            return snapshots_.begin(node,
                                    std::max(incarnated_at(log_), log_.tail().first().previous()));
        if (peer.huge_batch) {
            if (!send_huge_batch(node, peer)) return;
            continue;
        }
        const bool in_memory = peer.next() >= log_.tail().first_held();
        const auto credit = in_memory ? options_.in_flight_bytes_max
                                      : std::max(options_.catch_up_bytes_max,
                                                 2 * bytes_to_gain(log_.uncommitted_bytes()));
        if (!peer.may_send(credit)) return;
        if (!in_memory && !peer.probing()) return fetch_for(peer);
        // To find out where the logs meet, nothing is read from the disk: the peer may be gone.
        offer_entries(node, peer, log_.tail().batches_from(peer.next(), options_.append_bytes_max));
    }
}

// Sends those before the first huge one. If that is the peer's next, its body goes first.
void Leader::offer_entries(NodeId node, PeerProgress& peer, std::vector<Batch> batches) {
    // The peer may have acknowledged some while they were read from the disk.
    std::erase_if(batches, [&](const Batch& batch) { return batch.header.last() < peer.next(); });
    const auto first =
        std::ranges::find_if(batches, [&](const Batch& batch) { return huge(batch); });
    if (first == batches.begin() && first != batches.end() && !peer.probing()) {
        peer.huge_batch = std::move(*first);
        return;
    }
    batches.erase(first, batches.end());
    send_entries(node, peer, std::move(batches));
}

// False: its body is still on the way.
bool Leader::send_huge_batch(NodeId node, PeerProgress& peer) {
    const BatchHeader header = peer.huge_batch->header;
    const bool needed = peer.next() <= header.last() && header.first >= log_.tail().first();
    if (needed && !send_body(node, peer, *peer.huge_batch)) return false;
    if (needed) send_entries(node, peer, {Batch{header, {}}});
    peer.huge_batch.reset();
    peer.body.reset();
    return true;
}

// `batches` begin with the one that holds the peer's next index. Without any, this asks only
// whether the logs match.
void Leader::send_entries(NodeId node, PeerProgress& peer, std::vector<Batch> batches) {
    CHECK(batches.empty() || (batches.front().header.first <= peer.next() &&
                              batches.back().header.last() >= peer.next()),
          "a peer is sent its next entry, and no gap before it");
    const LogIndex first = batches.empty() ? peer.next() : batches.front().header.first;
    const EntryId previous = log_.tail().entry_at(first.previous());
    const LogIndex last = batches.empty() ? previous.index : batches.back().header.last();
    std::uint64_t bytes = 0;
    for (const Batch& batch : batches) bytes += batch.bytes();
    // A body that went ahead is in the peer's memory, too, but should leave credit for others.
    if (peer.huge_batch) bytes += options_.in_flight_bytes_max / 4;
    peer.sent(previous.index, last, bytes);
    peer.commit_told = std::max(peer.commit_told, std::min(log_.commit(), last));
    context_.send({node, ActorName::replicator},
                  AppendEntries{term_, previous, log_.commit(), std::move(batches)},
                  log_.cause_for(previous.index, last));
}

// Memory no longer holds what this peer needs next: storage reads it.
void Leader::fetch_for(PeerProgress& peer) {
    CHECK(!peer.reading, "one read at a time for each peer");
    peer.reading = log_.read_for_peer(
        peer.next(),
        std::max(options_.catch_up_bytes_max, bytes_to_gain(log_.uncommitted_bytes())));
}

void Leader::on(const LogRead& read) {
    for (auto& [node, peer] : peers_) {
        if (peer.reading != read.request) continue;
        peer.reading.reset();
        // While a truncation waits for room, the disk still has the suffix that is no longer valid.
        const bool valid = std::ranges::all_of(read.batches, [&](const Batch& batch) {
            return log_.tail().term_at(batch.header.last()) == batch.header.term;
        });
        const bool holds_next = valid && !read.batches.empty() &&
                                read.batches.front().header.first >= log_.tail().first() &&
                                read.batches.front().header.first <= peer.next() &&
                                read.batches.back().header.last() >= peer.next();
        if (holds_next) offer_entries(node, peer, read.batches);
    }
}

void Leader::on(const AppendEntriesReply& reply, NodeId from) {
    const auto found = peers_.find(from);
    if (found == peers_.end()) return;
    PeerProgress& peer = found->second;
    answered_with(from, peer, reply.disk);
    peer.heard_at(context_.now());
    peer.room = {reply.nearly_full, reply.room};
    if (auto* matched = std::get_if<Matched>(&reply.outcome)) {
        acknowledged(from, peer, matched->index);
    } else {
        const Conflict& conflict = std::get<Conflict>(reply.outcome);
        if (peer.forgot(conflict.rejected)) return lacks_acknowledged(from, peer);
        peer.conflicted(conflict.rejected, log_.tail().newest_not_after(conflict.hint).index);
    }
}

void Leader::on(const InstallSnapshotReply& reply, NodeId from) {
    const auto found = peers_.find(from);
    if (found == peers_.end()) return;
    found->second.heard_at(context_.now());
    const auto has = snapshots_.on(reply, from);
    if (!has) return;
    found->second.probe_from(has->index.next());
    found->second.snapshot_at = found->second.match();
    slow_.installed(from, has->index);
}

void Leader::acknowledged(NodeId node, PeerProgress& peer, LogIndex index) {
    if (index > peer.match()) peer.advanced = context_.now();
    if (index <= log_.last().index) return peer.matched(index);
    context_.log(LogLevel::error, to_text(node) + " acknowledges more than this log holds");
}

void Leader::connection_changed(NodeId node, bool connected) {
    const auto peer = peers_.find(node);
    if (peer == peers_.end()) return;
    peer->second.connected = connected;
    peer->second.probe_from_match();
    snapshots_.connection_changed(node, connected);
    if (!connected) return saves_.peer_lost(node);
    digests_.peer_up(node);
    hashes_.peer_up(node);
}

// The peer's replies wait behind the bytes on the link, so nothing counts as lost.
void Leader::on(const PeerBusy& busy) {
    const auto found = peers_.find(busy.peer);
    if (found == peers_.end()) return;
    PeerProgress& peer = found->second;
    peer.heard_at(context_.now());
    if (peer.body) peer.body->still_under_way(context_.now());
    snapshots_.still_under_way(busy.peer);
}

// A peer that answers from another data directory does not have what the previous one acknowledged.
void Leader::answered_with(NodeId node, PeerProgress& peer, std::uint64_t disk) {
    if (peer.disk == disk) return;
    if (peer.disk) reset_progress(node, peer);
    peer.disk = disk;
}

// Earlier acknowledgements of the peer are void, so the leader probes again where its log ends.
void Leader::reset_progress(NodeId node, PeerProgress& peer) {
    const bool connected = peer.connected;
    const auto disk = peer.disk;
    peer = PeerProgress(log_.last().index.next(), context_.now());
    peer.connected = connected;
    peer.disk = disk;
    snapshots_.forget(node);
}

// A follower keeps what it has acknowledged in a term. If it lacks some of that, it was given an
// older copy of its data, or its disk has lost writes. It counts once it has acknowledged it again.
void Leader::lacks_acknowledged(NodeId node, PeerProgress& peer) {
    context_.log(LogLevel::error,
                 to_text(node) + " lacks entries that it had acknowledged, up to " +
                     std::to_string(peer.match().value) +
                     ": its data directory is an older copy, or its disk has lost "
                     "writes. The leader resends the entries. To be safe, give " +
                     to_text(node) + " a new copy of the data; " + options_.repair_advice);
    reset_progress(node, peer);
}

// ---- heartbeats and reads

void Leader::begin_round() {
    // What the log said before an entry of this term was committed may be less than is committed.
    const auto commit = committed_in_term() ? std::optional(log_.commit()) : std::nullopt;
    rounds_.begin(context_.now(), commit);
}

// These rounds reach all peers, whichever of them confirm the reads. Leases, the check of the
// quorum and the detection of lost messages rely on that.
void Leader::start_round() {
    begin_round();
    for (auto& [node, peer] : peers_) {
        peer.pace.round_owed = true;
        heartbeat(node, peer);
    }
}

// Unless the peer is owed a round, the heartbeat repeats the peer's last one, and gets no reply.
void Leader::heartbeat(NodeId node, PeerProgress& peer, RequestId request) {
    if (std::exchange(peer.pace.round_owed, false)) {
        peer.pace.round_sent = rounds_.newest();
        // A faulty peer may have answered a round that it was not sent.
        if (peer.round_acked() < rounds_.newest()) peer.asked(rounds_.newest());
    }
    const LogIndex commit = std::min(log_.commit(), peer.match());
    peer.commit_told = std::max(peer.commit_told, commit);
    context_.send({node, ActorName::replicator},
                  Heartbeat{term_, commit, peer.pace.round_sent, log_.room_wanted(), alarms()},
                  context_.cause_for(request));
}

void Leader::on(const HeartbeatReply& reply, NodeId from) {
    const auto found = peers_.find(from);
    if (found == peers_.end() || reply.round > rounds_.newest()) return;
    PeerProgress& peer = found->second;
    answered_with(from, peer, reply.disk);
    peer.heard_at(context_.now());
    peer.priority = reply.priority;
    peer.overloaded = reply.overloaded;
    peer.applied = reply.applied;
    peer.room = {reply.nearly_full, reply.room};
    peer.state_damaged = bool(reply.state_wanted);
    if (covers_lease(reply, options_)) peer.promised = std::max(peer.promised, reply.round);
    if (reply.state_wanted) snapshots_.begin_repair(from, reply.state_wanted);
    if (reply.matched > peer.match()) acknowledged(from, peer, reply.matched);
    if (peer.answered(reply.round, reply.last)) {
        context_.log(LogLevel::debug, "resending lost messages to " + to_text(from));
        peer.probe_from_match();
    }
}

std::vector<NodeAlarm> Leader::alarms() const {
    std::vector<NodeAlarm> alarms;
    if (log_.short_of_space()) alarms.push_back({self_, AlarmCause::disk});
    if (unfit_) alarms.push_back({self_, AlarmCause::state});
    for (const auto& [node, peer] : peers_) {
        if (peer.room.nearly_full) alarms.push_back({node, AlarmCause::disk});
        if (peer.state_damaged || digests_.differs(node))
            alarms.push_back({node, AlarmCause::state});
    }
    return alarms;
}

Moment Leader::quorum_heard() const {
    return reached_by_quorum(context_.now(), [](const PeerProgress& peer) { return peer.heard(); });
}

// docs/internals/architecture.md, "Confirming a read", explains why the asker may count.
void Leader::on(const ReadIndex& read, const Envelope& envelope) {
    WaitingRead waiting{envelope, read.read, context_.now(), log_.commit(), {}};
    if (read.asker_term == term_) waiting.asker = {envelope.from.node, read.disk};
    if (auto peer = peers_.find(envelope.from.node); peer != peers_.end())
        pacer_.read_arrived(peer->second);
    if (read.mode == ReadMode::lease && lease_holds()) return answer(waiting);
    if (waiting.asker.node && committed_in_term() && suffices(waiting.asker))
        return answer(waiting);
    rounds_.add(std::move(waiting));
}

// Returns true if this node and the asker are a quorum.
bool Leader::suffices(const Asker& asker) const {
    return reached_by_quorum(1, [](const PeerProgress&) { return 0; }, asker) == 1;
}

void Leader::confirm_reads() {
    if (options_.lease)
        rounds_.promise(reached_by_quorum(rounds_.newest(),
                                          [](const PeerProgress& peer) { return peer.promised; }));
    const auto confirmed_round = [this](const Asker& asker) {
        const auto answered = [](const PeerProgress& peer) { return peer.round_acked(); };
        return reached_by_quorum(rounds_.newest(), answered, asker);
    };
    for (const WaitingRead& read : rounds_.confirm(confirmed_round)) answer(read);
}

void Leader::ask_followers_for_reads() {
    const WaitingRead* const oldest = rounds_.oldest_unconfirmed();
    if (oldest == nullptr) return pacer_.reads_confirmed();
    const Round round = rounds_.newest();
    const Asker asker = rounds_.common_asker();
    const auto asked = [round](const PeerProgress& peer) {
        return peer.connected && peer.pace.gets(round);
    };
    pacer_.choose_for_reads(peers_, {round, oldest->arrived, asker.node},
                            [&] { return reached_by_quorum(1, asked, asker) == 1; });
    for (auto& [node, peer] : peers_)
        if (peer.pace.round_owed) heartbeat(node, peer, rounds_.common_request());
}

void Leader::answer(const WaitingRead& read) {
    CHECK(read.index >= no_op_, "a leader knows what is committed once its no-op is");
    if (auto peer = peers_.find(read.asked.from.node); peer != peers_.end())
        peer->second.commit_wanted = std::max(peer->second.commit_wanted, read.index);
    const auto took = static_cast<std::uint64_t>((context_.now() - read.arrived).count());
    context_.reply(read.asked, ReadIndexReply{read.read, read.index, term_, took});
}

bool Leader::lease_holds() const {
    return options_.lease && committed_in_term() && !transfer_.lease_given_up() &&
           rounds_.lease_holds(*options_.lease, context_.now());
}

void Leader::leave() {
    for (const WaitingRead& read : rounds_.abandon())
        context_.reply(read.asked, ReadRefused{read.read, Refusal::not_leader});
    changes_.leave();
    queue_.clear();
}

// ---- who else should lead

bool Leader::could_serve(NodeId follower) const {
    const PeerProgress& peer = peers().at(follower);
    return log_.configuration().voter(follower) && peer.connected && !peer.state_damaged &&
           !digests_.differs(follower) &&
           context_.now() - peer.heard() <= options_.election_timeout_min;
}

void Leader::on(const CompareDigestReply& reply, NodeId from) {
    if (reply.of_machine) return hashes_.on(reply, from, hashes_view());
    digests_.on(reply, from, digests_view());
}

void Leader::on(const AskToSave& ask, const Envelope& envelope) {
    const bool has_successor =
        std::ranges::any_of(peers_, [this](const auto& one) { return could_serve(one.first); });
    if (!saves_.on(ask, envelope, {peers_.empty(), has_successor, transfer_.under_way()})) return;
    context_.report(LogLevel::info, {Incident::saves_machine, term_},
                    "this node is about to save its machine, which is slow: handing over");
    transfer_.begin(NodeId(), transfer_view());
}

// The answers show which peers have diverged too, before a successor is chosen.
void Leader::lead_until_replaced() {
    unfit_ = true;
    digests_.ask_if_due(digests_view());
    transfer_.prefer_anybody();
}

void Leader::state_became_unfit() {
    unfit_ = true;
    transfer_.resign(Incident::state_unfit,
                     "this node's state is damaged, or differs from the others': handing over",
                     transfer_view());
}

void Leader::resign_if_not_voter() {
    if (log_.configuration().voter(self_) || !changes_.settled(no_op_)) return;
    transfer_.resign(Incident::no_voter, "this node is no longer a voter: handing over",
                     transfer_view());
}

// ---- membership

void Leader::on(const ChangeMembers& ask, const Envelope& envelope) {
    const auto next = changes_.on(ask, envelope, members_view());
    if (!next) return;
    // A gap raises the store's revision, and only its length distinguishes it from a tick.
    const LogIndex least = log_.last().index + 2;
    if (ask.wanted.kind == ChangeKind::skip) append_gap(std::max(ask.wanted.above, least));
    append_configuration(*next, ask.by);
}

void Leader::append_gap(LogIndex end) {
    const LogIndex last = log_.last().index;
    if (end <= last) return;
    append({.kind = BatchKind::tick, .count = end.distance_from(last), .origin = self_});
}

// An incarnation whose revisions must be greater than all earlier ones begins after a gap; the
// cluster's first one only gets an id.
void Leader::append_configuration(Configuration configuration, const std::string& by) {
    const Configuration& now = log_.configuration();
    CHECK(configuration.version >= now.version, "the cluster's version never decreases");
    CHECK(!now.cluster || configuration.cluster == now.cluster, "a cluster keeps its id");
    CHECK(!now.joint() || !configuration.joint(), "one change at a time");
    CHECK(!configuration.voter_sets().front().empty(), "the last voter stays");
    configuration.by = by;
    configuration.asked = by.empty() ? WallTime() : context_.wall_time();
    Incarnation& incarnation = configuration.incarnation;
    if (configuration.version >= kVersions.oldest && !incarnation.id)
        incarnation = next_incarnation(context_.random(kIndexEnd), {}, Incarnation::Cause::formed);
    if (incarnation.id != now.incarnation.id && incarnation.cause != Incarnation::Cause::formed) {
        const std::uint64_t gap = options_.incarnation_gap;
        append_gap(gap_origin(log_.last().index, incarnation.since, gap) + gap);
        incarnation.since = log_.last().index.next();
    }
    context_.log(LogLevel::info, "members: " + to_text(configuration));
    std::string body = encode_configuration(configuration);
    const std::uint32_t crc = crc32c(body);
    append({.kind = BatchKind::config, .count = 1, .origin = self_, .body_crc = crc},
           SharedBytes::own(std::move(body)));
    follow_configuration();
}

// A configuration is in force as soon as it is appended. What majorities of the one before have
// confirmed says nothing about this one's, so the lease ends.
void Leader::follow_configuration() {
    forget_demoted(log_.configuration());
    const auto& [index, configuration] = log_.configurations().in_force();
    voter_sets_ = configuration.voter_sets();
    rounds_.configuration_changed();
    for (const Member& member : configuration.everybody()) {
        if (member.node == self_) continue;
        departing_.erase(member.node);
        peers_.try_emplace(member.node, log_.last().index.next(), context_.now());
    }
    for (auto& [node, peer] : peers_)
        if (!log_.configuration().find(node) && !departing_.contains(node))
            departing_[node] = {
                index, context_.now() + options_.election_timeout_max * kDepartingTimeouts, {}};
}

// A voter that becomes a learner may have lost its log.
void Leader::forget_demoted(const Configuration& configuration) {
    for (auto& [node, peer] : peers_) {
        const bool voted = std::ranges::any_of(voter_sets_, [node = node](const auto& voters) {
            return std::ranges::binary_search(voters, node);
        });
        if (!voted || configuration.voter(node) || !configuration.find(node)) continue;
        reset_progress(node, peer);
        peer.disk.reset();
    }
}

// A peer that was removed is sent entries until it knows that its removal is committed, or for some
// time.
void Leader::forget_departed_peers() {
    for (auto left = departing_.begin(); left != departing_.end();) {
        auto& [node, departing] = *left;
        PeerProgress& peer = peers_.at(node);
        peer.commit_wanted = std::max(peer.commit_wanted, departing.final);
        if (!departing.told_in && peer.commit_told >= departing.final)
            departing.told_in = rounds_.newest().next();
        const bool knows = departing.told_in && peer.round_acked() >= departing.told_in;
        if (knows || context_.now() >= departing.until) {
            CHECK(!log_.configuration().find(node), "a member's progress is never forgotten");
            snapshots_.forget(node);
            peers_.erase(node);
            left = departing_.erase(left);
        } else {
            ++left;
        }
    }
}

}  // namespace raftbus
