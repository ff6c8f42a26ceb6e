// SPDX-License-Identifier: MPL-2.0
#include "actors/replicator/replicator.hpp"

#include <algorithm>
#include <utility>

#include "actors/dispatch.hpp"
#include "actors/far_terms.hpp"
#include "messages/text.hpp"

namespace raftbus {

template class ActorOf<Replicator, ReplicatorInbox>;

Replicator::Replicator(Context& context, const RaftOptions& options, const BodyPolicy& policy,
                       const RecoveredLog& recovered, LogIndex applied, WallTime clock,
                       const StoredConfiguration& configured)
    : context_(context),
      options_(options),
      policy_(policy),
      self_(context.self().node),
      started_in_(recovered.hard_state.term),
      log_(context, options, recovered, applied, clock, configured),
      fence_(recovered.hard_state.term),
      role_(std::in_place_type<Follower>, context, log_, recovered.hard_state.term, options.disk),
      promise_(context, options, recovered),
      newcomer_(options, context.self().node, context.now()),
      news_(context, log_),
      heartbeat_timer_(timers_, 1, [this] { on_heartbeat_timer(); }) {
    CHECK(fence_ >= recovered.last.term, "the stored term is never below the log's last");
    check_usable(options);
}

void Replicator::start() {
    promise_.start();
    heartbeat_timer_.start(options_.heartbeat);
    news_.tell(partners());
}

// ---- the fence

// Design rules 1 and 6. A promise forbids votes, in this term and in newer ones. A forced fence is
// not refused: it may only enter a term, which gives no vote, or the leader has given up its
// lease. Leadership ends in the same step, even if the term stays the same: that is how election
// has this node step down.
void Replicator::on(const Fence& fence, const Envelope&) {
    CHECK(fence.term >= fence_, "election alone raises the fence");
    const bool raises = fence.term > fence_;
    if (!fence.forced && promises()) {
        context_.tell(ActorName::election, Fenced{fence.term, Promised{promise_.remaining()}});
        return;
    }
    stop_leading();
    if (raises) {
        fence_ = fence.term;
        bodies_.clear();
        leader_heard_.reset();
        role_.emplace<Follower>(context_, log_, fence_, options_.disk);
    }
    std::optional<Duration> since_leader;
    if (leader_heard_) since_leader = context_.now() - *leader_heard_;
    // A node whose state is being replaced cannot lead meanwhile.
    const bool fit = log_.storage_answers(options_.storage_stall) && !log_.installing();
    const bool forgetful = rebuilding() || !fit_to_vote();
    context_.tell(ActorName::election,
                  Fenced{fence.term, LogStatus{.last = log_.last(),
                                               .configuration = log_.configuration(),
                                               .since_leader = since_leader,
                                               .storage_answers = fit,
                                               .removed = removed_,
                                               .forgetful = forgetful,
                                               .diverged = diverged_,
                                               .nearly_full = log_.short_of_space()}});
}

// Design rule 3.
void Replicator::on(const TermSaved& saved, const Envelope&) {
    CHECK(saved.term <= fence_, "a term is fenced before it is saved");
    saved_term_ = std::max(saved_term_, saved.term);
    release_held();
}

// Design rule 4.
void Replicator::on(const Lead& lead, const Envelope&) {
    if (lead.term != fence_) return;  // won, but a newer term has begun since
    CHECK(saved_term_ == fence_, "a candidate's own vote is saved before it counts");
    CHECK(!leads());
    CHECK(lead.term > started_in_, "each campaign enters a new term");
    role_.emplace<Leader>(context_, options_, policy_, log_, lead.term, speaks_, proposals_)
        .begin(lead.nearly_full);
    heartbeat_timer_.start(options_.heartbeat);
    if (diverged_) leading()->lead_until_replaced();
}

void Replicator::stop_leading() {
    if (Leader* leading = this->leading()) {
        log_.time_ran_until(leading->quorum_heard());
        leading->leave();
        role_.emplace<Follower>(context_, log_, fence_, options_.disk);
    }
}

// True if a message of `term` may be handled now. The sender of an older one is told the newer
// term; a newer one makes election enter its term.
bool Replicator::admit(Term term, const Envelope& envelope) {
    if (expelled(envelope.from.node)) {
        context_.log(LogLevel::warning,
                     "dropped a message of a node that was removed: " + to_text(envelope.from));
        return false;
    }
    if (has_wrong_directory()) return false;
    if (term < fence_) {
        context_.send(envelope.from, NewerTerm{fence_});
        return false;
    }
    if (term > saved_term_) {
        term_seen(term, envelope.from.node);
        return false;
    }
    CHECK(term == fence_);
    CHECK(saved_term_ == fence_, "work is done in one term only");
    return true;
}

// A term has one leader, so a second node that claims to lead it is broken or lies. That may be the
// one that was heard first: if it falls silent, the other one is believed.
bool Replicator::reject_rival_leader(const Envelope& envelope) {
    const NodeId known = leads() ? self_ : following().leader();
    if (!known || known == envelope.from.node) return false;
    const bool silent =
        !leader_heard_ || context_.now() - *leader_heard_ >= options_.election_timeout_min;
    if (!leads() && silent) {
        context_.log(LogLevel::error,
                     to_text(known) + " claimed to lead term " + std::to_string(fence_.value) +
                         " and is silent: following " + to_text(envelope.from.node));
        role_.emplace<Follower>(context_, log_, fence_, options_.disk);
        return false;
    }
    context_.log(LogLevel::error,
                 "dropped a message of " + to_text(envelope.from) + ", which claims to lead term " +
                     std::to_string(fence_.value) + ": " + to_text(known) + " does");
    return true;
}

void Replicator::term_seen(Term seen, NodeId by) {
    const Term term = limit_term_jump(seen, fence_);
    if (term <= term_told_ || term <= fence_ || seen > kTermMax) return;
    term_told_ = term;
    if (leads())
        context_.log(LogLevel::warning, to_text(by) + " is in term " + std::to_string(term.value) +
                                            ", newer than this leader's " +
                                            std::to_string(fence_.value) + ": stepping down");
    context_.tell(ActorName::election, TermSeen{term});
}

// Takes a leader's message that was not admitted. If its term is not saved yet, it waits for
// TermSaved, so that the leader need not repeat it. The newest messages are kept.
void Replicator::hold(const Envelope& envelope, FromLeader message) {
    const Term term = std::visit([](const auto& m) { return m.term; }, message);
    if (term <= saved_term_ || expelled(envelope.from.node)) return;
    // A term that is entered in several steps (far_terms.hpp): it would be held at each of them.
    if (term != limit_term_jump(term, fence_)) return;
    constexpr std::size_t kHeldMax = 32;
    held_.push_back({envelope, std::move(message)});
    if (held_.size() > kHeldMax) held_.pop_front();
}

void Replicator::release_held() {
    for (const Held& h : std::exchange(held_, {}))
        std::visit([&](const auto& message) { on(message, h.envelope); }, h.message);
}

// ---- following

void Replicator::on(const AppendEntries& append, const Envelope& envelope) {
    if (!admit(append.term, envelope)) return hold(envelope, append);
    if (reject_rival_leader(envelope)) return;
    leader_commit_ = std::max(leader_commit_, append.commit);
    const Batch* alone = append.batches.size() == 1 ? &append.batches.front() : nullptr;
    if (!alone || alone->header.kind != BatchKind::commands || !alone->body.empty())
        return follow(append, envelope);
    // Without its body the message counts as lost, which the next heartbeat shows.
    if (auto body = bodies_.take(envelope.from.node, alone->header.body_name()))
        follow({append.term, append.previous, append.commit, {{alone->header, *body}}}, envelope);
}

void Replicator::follow(const AppendEntries& append, const Envelope& envelope) {
    if (following().on(append, envelope)) return leader_heard(envelope.from.node);
    context_.log(LogLevel::error, "dropped damaged entries from " + to_text(envelope.from));
}

void Replicator::on(const Heartbeat& heartbeat, const Envelope& envelope) {
    if (!admit(heartbeat.term, envelope)) return hold(envelope, heartbeat);
    if (reject_rival_leader(envelope)) return;
    const bool fit = log_.storage_answers(options_.storage_stall) && !log_.out_of_space() &&
                     !diverged_ && !log_.state_stalled();
    following().on(heartbeat, envelope.from.node,
                   {fit ? options_.priority : 0, promise_.offer(), options_.clock_drift_percent});
    leader_heard(envelope.from.node);
}

void Replicator::on(const InstallSnapshot& piece, const Envelope& envelope) {
    if (!admit(piece.term, envelope)) return;
    if (reject_rival_leader(envelope)) return;
    leader_commit_ = std::max(leader_commit_, piece.snapshot.last.index);
    following().on(piece, envelope.from.node);
    leader_heard(envelope.from.node);
}

// Election restarts its timer on this. It is told twice in a heartbeat interval at most, not for
// every message.
void Replicator::leader_heard(NodeId leader) {
    const Moment now = context_.now();
    const bool news = !leader_heard_ || now - leader_told_ >= options_.heartbeat / 2;
    leader_heard_ = now;
    log_.time_ran_until(now);
    promise_.renew();
    if (!news) return;
    leader_told_ = now;
    context_.tell(ActorName::election, LeaderHeard{fence_, leader});
}

// ---- leading

Leader* Replicator::leading_in(Term term) {
    Leader* leading = this->leading();
    return leading && leading->term() == term ? leading : nullptr;
}

void Replicator::on(const AppendEntriesReply& reply, const Envelope& envelope) {
    if (Leader* leading = leading_in(reply.term)) leading->on(reply, envelope.from.node);
}

void Replicator::on(const HeartbeatReply& reply, const Envelope& envelope) {
    if (Leader* leading = leading_in(reply.term)) leading->on(reply, envelope.from.node);
}

void Replicator::on(const InstallSnapshotReply& reply, const Envelope& envelope) {
    if (Leader* leading = leading_in(reply.term)) leading->on(reply, envelope.from.node);
}

void Replicator::on(const NewerTerm& newer, const Envelope& envelope) {
    if (!expelled(envelope.from.node)) term_seen(newer.term, envelope.from.node);
}

// Each proposal has one answer in the life of this process, in whichever role, and copies get the
// same one. This node may have led earlier terms before a restart, and no longer knows what it
// appended then: such a proposal gets no answer. Its gateway knows the outcome once it has applied
// an entry of a later term.
void Replicator::on(const Propose& propose, const Envelope& envelope) {
    constexpr std::size_t kEarlyMax = 1'024;
    static_assert(kEarlyMax >= kProposalsOutstandingMax, "all that one gateway may propose");
    if (propose.term <= started_in_) return;
    if (leads() && leading()->forming() && before_formation_.size() < kEarlyMax) {
        before_formation_.emplace_back(propose, envelope);
        return;
    }
    ProposalDedup& recent = proposals_[envelope.from.node];
    const ProposalDedup::Answer* answer = recent.find(propose.proposal);
    if (!answer) {
        recent.add(propose.proposal, {answer_to(propose, envelope)});
        answer = recent.find(propose.proposal);
        CHECK(answer, "the newest answer is remembered");
    }
    (void)bodies_.take(envelope.from.node, {envelope.from.node, propose.proposal});  // of a copy
    if (answer->refused)
        context_.send(envelope.from, ProposeRefused{propose.proposal, *answer->refused});
}

std::optional<Refusal> Replicator::answer_to(const Propose& propose, const Envelope& envelope) {
    if (!leads()) return Refusal::not_leader;
    if (!propose.body.empty()) return leading()->propose(propose, envelope);
    const auto body = bodies_.take(envelope.from.node, {envelope.from.node, propose.proposal});
    if (!body) return Refusal::body_missing;
    Propose whole = propose;
    whole.body = *body;
    return leading()->propose(whole, envelope);
}

void Replicator::release_early() {
    if (before_formation_.empty() || (leads() && leading()->forming())) return;
    for (const auto& [propose, envelope] : std::exchange(before_formation_, {}))
        on(propose, envelope);
}

void Replicator::on(const ReadIndex& read, const Envelope& envelope) {
    if (envelope.from.node == self_ && read.recipient && read.recipient != self_)
        forward(read);
    else if (Leader* leading = this->leading())
        leading->on(read, envelope);
    else
        context_.send(envelope.from, ReadRefused{read.read, Refusal::not_leader});
}

// Design rules 1 and 3. The term states that this node has not voted in a later one, as a
// HeartbeatReply does. The saved term alone would not: a vote may leave before TermSaved arrives.
void Replicator::forward(const ReadIndex& read) {
    const Term term = saved_term_ == fence_ ? fence_ : Term();
    context_.send({read.recipient, ActorName::replicator},
                  ReadIndex{read.read, read.mode, read.recipient, term, options_.disk});
}

void Replicator::on(const ReadIndexReply& reply, const Envelope&) {
    context_.tell(ActorName::gateway, reply);
}

void Replicator::on(const ReadRefused& refused, const Envelope&) {
    context_.tell(ActorName::gateway, refused);
}

void Replicator::on(const TransferLeadership& wish, const Envelope& envelope) {
    if (expelled(envelope.from.node)) return;
    if (Leader* leading = this->leading()) leading->on(wish);
}

// ---- membership

void Replicator::on(const ChangeMembers& ask, const Envelope& envelope) {
    if (Leader* leading = this->leading())
        leading->on(ask, envelope);
    else
        context_.send(envelope.from, ChangeRefused{ask.change, Refusal::not_leader, {}});
}

// A member says so, because the removal is committed there. Only a configuration that is newer than
// what this node knows to be committed can be news.
void Replicator::on(const RemovalTold& told, const Envelope&) {
    if (removed_ || told.index <= log_.committed_configuration().index) return;
    removed_ = true;
    context_.log(LogLevel::error, to_text(told.by) +
                                      " says that this node was removed from the cluster: stop it "
                                      "and move its data away");
    news_.removed();
}

// Raft §6: a node accepts messages of nodes that are not in its configuration, which may be old.
// But not of one whose removal is committed, unless that is the leader: one that has removed itself
// finishes its term.
bool Replicator::expelled(NodeId node) const {
    if (!log_.committed_configuration().configuration.was_removed(node)) return false;
    const auto* following = std::get_if<Follower>(&role_);
    return !following || following->leader() != node;
}

ConfigurationNews::Partners Replicator::partners() const {
    if (const Leader* leading = this->leading()) return {&leading->peers(), NodeId()};
    return {nullptr, std::get<Follower>(role_).leader()};
}

// ---- the data directory
//
// A node takes no part with another directory than the one that the cluster has bound it to. With a
// new directory it asks its peers before it votes (actors/replicator/newcomer.hpp).

// The log is empty: this may be a first start, or the disk was lost.
bool Replicator::unformed() const {
    return options_.disk && log_.last().index == LogIndex(0) && !log_.configuration().cluster;
}

// The node is being rebuilt, and gets the log from its beginning. Up to this index its peers, and
// the entries themselves, may still know it by the directory that it lost.
bool Replicator::rebuilding() const {
    return log_.last().index < options_.rejoin_at;
}

// The cluster has bound this node to another data directory. This one may lack entries that the
// node has acknowledged from there.
bool Replicator::has_wrong_directory() const {
    if (!options_.disk || rebuilding()) return false;
    if (unformed()) return newcomer_.is_kept_out();
    const Configuration& configuration = log_.configuration();
    const std::uint64_t bound = configuration.disk_of(self_);
    return configuration.cluster && bound && bound != options_.disk;
}

// The node may have been bound to its directory by entries that it lacks, and one that leaves is
// bound no longer. A candidate that needs its vote compares the directory.
bool Replicator::fit_to_vote() const {
    if (unformed()) return newcomer_.may_form(context_.now());
    const Configuration& configuration = log_.configuration();
    return !options_.disk || !configuration.disk_of(self_) ||
           configuration.counts(self_, options_.disk);
}

void Replicator::report_awaited_founders() {
    FoundersAwaited awaited;
    if (unformed() && !rebuilding() && log_.configuration().voter(self_))
        awaited.nodes = newcomer_.awaited();
    if (awaited == founders_told_) return;
    founders_told_ = awaited;
    if (!awaited.nodes.empty()) context_.log(LogLevel::info, founding_text(awaited.nodes));
    context_.tell(ActorName::gateway, std::move(awaited));
}

// Only a new directory can be in doubt: a log that is not empty says to which cluster it belongs.
void Replicator::on(const KeptOut& told, const Envelope&) {
    if (!unformed() || rebuilding() || newcomer_.is_kept_out()) return;
    newcomer_.kept_out();
    context_.log(LogLevel::error,
                 "this node's data directory is new, and " + to_text(told.by) +
                     " has a different directory on record, so this node stays inactive. Restore "
                     "the original directory, or " +
                     options_.repair_advice);
}

// ---- storage and state machine

void Replicator::on(const LogRead& read, const Envelope&) {
    if (log_.on(read)) return;
    if (Leader* leading = this->leading()) leading->on(read);
}

void Replicator::on(const Applied& applied, const Envelope&) {
    log_.on(applied);
    if (auto* leader = std::get_if<Leader>(&role_); leader && log_.overdue())
        leader->append_tick_if_due();
}

void Replicator::on(const CompareDigestReply& reply, const Envelope& envelope) {
    if (Leader* leading = leading_in(reply.term)) leading->on(reply, envelope.from.node);
}

void Replicator::on(const PeerSpeaks& speaks, const Envelope&) {
    speaks_[speaks.peer] = {speaks.oldest, speaks.newest};
    newcomer_.heard(speaks.peer, speaks.cluster);
}

// The log is sound even if the state is not: this node continues to acknowledge and to vote, so
// that the cluster keeps its majority. But it should not lead.
void Replicator::on(const StateJudged& judged, const Envelope&) {
    diverged_ = judged.diverged || judged.damaged;
    log_.set_state_stalled(judged.stalled);
    if (judged.damaged) log_.state_damaged(judged.damaged->applied);
    if (Leader* leading = this->leading())
        diverged_ ? leading->state_became_unfit() : leading->state_became_fit();
}

// Without a leader the request is dropped, and its sender repeats it.
void Replicator::on(const AskToSave& ask, const Envelope& envelope) {
    if (Leader* leading = this->leading()) return leading->on(ask, envelope);
    if (const NodeId leader = following().leader(); leader && envelope.from.node == self_)
        context_.send({leader, ActorName::replicator}, ask);
}

// ---- snapshots and compaction

void Replicator::on(const SnapshotRead& read, const Envelope&) {
    if (Leader* leading = this->leading()) leading->on(read);
}

void Replicator::on(const SnapshotWritten& written, const Envelope&) {
    if (!leads() && saved_term_ == fence_) following().on(written);
}

void Replicator::on(const StateInstalled& installed, const Envelope&) {
    log_.on(installed);
    if (!leads() && saved_term_ == fence_) following().on(installed);
}

void Replicator::on(const Flushed& flushed, const Envelope&) {
    Leader* leading = this->leading();
    log_.on(Flushed{leading ? leading->compact_to(flushed) : flushed.index, flushed.ask});
}

void Replicator::on(const Compacted& compacted, const Envelope&) {
    log_.on(compacted);
    context_.tell(ActorName::state_machine, LogCompacted{compacted.before_first.index.next()});
    if (compacted.ask)
        context_.tell(ActorName::gateway, StateFlushed{compacted.ask, compacted.flushed});
}

// ---- huge bodies

// A node that no longer leads takes a gateway's body all the same, and refuses the proposal.
void Replicator::on(const BodyPiece& piece, const Envelope& envelope) {
    const bool of_leader = !leads() && following().leader() == envelope.from.node;
    const bool wanted = envelope.from.actor == ActorName::gateway || of_leader;
    if (piece.term == fence_ && wanted) bodies_.on(piece, envelope.from);
}

void Replicator::on(const BodyPieceReply& reply, const Envelope& envelope) {
    if (Leader* leading = leading_in(reply.term)) leading->on(reply, envelope.from.node);
}

void Replicator::on(const Sideloaded& done, const Envelope&) {
    if (Leader* leading = this->leading()) return leading->on(done);
    bodies_.on(done);
}

// ---- connections

void Replicator::on(const PeerUp& up, const Envelope&) {
    if (Leader* leading = this->leading()) leading->on(up);
}

// A leader whose process has ended is no longer a reason to refuse a pre-vote. A lease that was
// promised to it still is.
void Replicator::on(const PeerLost& lost, const Envelope&) {
    if (Leader* leading = this->leading()) return leading->on(lost);
    if (following().leader() == lost.peer) leader_heard_.reset();
}

// Part of a leader's message counts like a whole one. This node's own bytes do not: it would keep
// sending them to a leader that has stepped down.
void Replicator::on(const PeerBusy& busy, const Envelope&) {
    if (busy.incoming) bodies_.arriving_from(busy.peer);
    if (Leader* leading = this->leading()) return leading->on(busy);
    if (busy.incoming && following().leader() == busy.peer) leader_heard(busy.peer);
}

// ---- the rest

void Replicator::on_heartbeat_timer() {
    heartbeat_timer_.start(options_.heartbeat);
    log_.retry_after_refusal();
    bodies_.forget_old();
    promise_.save_if_due();
    report_awaited_founders();
    if (Leader* leading = this->leading()) leading->on_heartbeat_timer();
}

// A leader sends entries to its peers before it gives them to its own storage: the peers' answers
// take longer.
void Replicator::on_drained() {
    if (Leader* leading = this->leading()) leading->drained();
    release_early();
    log_.flush();
    if (!leads() && saved_term_ == fence_) following().acknowledge();
    log_.feed_state_machine();
    news_.tell(partners());
}

void Replicator::on(const AskReport& ask, const Envelope& envelope) {
    const Configuration& configuration = log_.configuration();
    const bool member = !removed_ && !has_wrong_directory() && configuration.find(self_);
    // `formed` is appended only after the entry with the id was committed.
    const Configuration& committed = log_.committed_configuration().configuration;
    const std::uint64_t cluster = configuration.formed ? configuration.cluster : committed.cluster;
    std::vector<FollowerReport> followers;
    std::optional<Moment> heard = leader_heard_;
    if (const auto* leader = std::get_if<Leader>(&role_)) {
        heard = leader->quorum_heard();
        for (const auto& [node, peer] : leader->peers())
            followers.push_back({node, peer.match(), peer.credit(options_.in_flight_bytes_max)});
    }
    context_.send(envelope.from,
                  ReplicatorReport{
                      .ask = ask.ask,
                      .first = log_.tail().first_on_disk(),
                      .last = log_.last().index,
                      .commit = log_.commit(),
                      .members = configuration.everybody(),
                      .storage_answers = log_.storage_answers(options_.storage_stall),
                      .member = member,
                      .version = log_.committed_configuration().configuration.version,
                      .storage_full = log_.short_of_space(),
                      .cluster = cluster,
                      .incarnation = committed.incarnation.id,
                      .kept_out = !removed_ && has_wrong_directory(),
                      .leader_commit = leader_commit_,
                      .followers = std::move(followers),
                      .end = log_.end_report(),
                      .leader_age = heard ? std::optional(context_.now() - *heard) : std::nullopt,
                      .promised = std::max(promise_.remaining(), Duration()),
                      .epoch = configuration.epoch,
                      .highest_removed =
                          configuration.removed.empty() ? NodeId() : configuration.removed.back(),
                      .alarms = leads() ? leading()->alarms() : following().alarms(),
                      .predecessors = committed.predecessors});
}

LogIndex Replicator::matched() const {
    auto* following = std::get_if<Follower>(&role_);
    return following ? following->matched() : LogIndex();
}

std::string Replicator::describe() const {
    return (leads() ? "leads, fence " : "follows, fence ") + std::to_string(fence_.value) +
           ", saved " + std::to_string(saved_term_.value) + ", last " + to_text(log_.last()) +
           ", commit " + std::to_string(log_.commit().value);
}

}  // namespace raftbus
