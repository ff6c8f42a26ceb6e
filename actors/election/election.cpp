// SPDX-License-Identifier: MPL-2.0
#include "actors/election/election.hpp"

#include <iterator>
#include <ranges>

#include "actors/dispatch.hpp"
#include "actors/election/failover.hpp"
#include "actors/far_terms.hpp"

namespace raftbus {
template class ActorOf<Election, ElectionInbox>;
namespace {

static_assert(limit_term_jump(kTermMax, Term()) < kTermMax,
              "a forged term leaves room for elections");

std::string term_text(Term term) {
    return "term " + std::to_string(term.value);
}

// Raft §5.4.1. A node that has forgotten what it acknowledged cannot tell whose log is behind.
VoteRefusal judge_log(EntryId candidate_last, const LogStatus& status) {
    if (status.forgetful) return VoteRefusal::rebuilding;
    return candidate_last.at_least_as_up_to_date_as(status.last) ? VoteRefusal::none
                                                                 : VoteRefusal::stale_log;
}

}  // namespace

Election::Election(Context& context, const RaftOptions& options, HardState saved)
    : context_(context),
      options_(options),
      self_(context.self().node),
      hard_state_(saved),
      saved_(saved),
      leaderless_(options),
      election_timeout_(timers_, 1, [this] { on_election_timeout(); }),
      transfer_timeout_(timers_, 2, [this] { campaign_on_request(); }),
      stop_timeout_(timers_, 3, [this] { context_.tell(ActorName::bus, Stopped{}); }) {
    check_usable(options);
    voters_ = Configuration{.members = options.members}.voters();
}

void Election::start() {
    // The stored term is saved, so the replicator may work in it at once.
    if (saved_.term) context_.tell(ActorName::replicator, TermSaved{saved_.term});
    election_timeout_.start(voters_ == std::vector{self_} ? Duration(0) : draw_timeout());
}

// ---- one election, step by step
//
// Whatever depends on the log is a task. enqueue(StartPreVote{}) leads to start_pre_vote() once the
// replicator has reported the log status, and so on for the others: see "tasks" below.

void Election::on_election_timeout() {
    succession_.reset();
    election_timeout_.start(draw_timeout());
    maybe_log_leaderless();
    if (is<Candidate>()) become_follower("the election did not reach a quorum");
    enqueue(StartPreVote{});
}

// A voter's own vote counts only if it is bound to its data directory. One that leaves has none.
bool Election::is_bound(const LogStatus& status) const {
    return !options_.disk || !status.configuration.voter(self_) ||
           status.configuration.counts(self_, options_.disk);
}

// Diss. §9.6: would a majority vote for this node?
void Election::start_pre_vote(const LogStatus& status) {
    CHECK(!is<Candidate>());
    CHECK(!is<Leader>(), "only a follower needs to ask");
    const bool heard = leader_is_heard(status);
    if (!may_campaign() || status.removed || status.forgetful || !is_bound(status)) {
        if (!heard) set_leader(NodeId());  // clients need not wait for it
        return do_not_campaign(
            status.removed ? "it was removed from the cluster"
            : status.forgetful || !is_bound(status)
                ? "it is waiting for its peers, because its data is new or being rebuilt"
                : "it is not a voter");
    }
    if (!status.storage_answers) return do_not_campaign("its disk is not responding");
    if (status.diverged && !leaderless_.may_campaign_damaged(heard)) {
        if (!heard) set_leader(NodeId());
        return do_not_campaign("its state is damaged, or differs from that of the others");
    }
    if (heard) return campaign_failed("a leader was recently in contact");
    if (leader_) {
        context_.report(
            LogLevel::warning,
            {Incident::leader_silent, term(), leader_, status.since_leader.value_or(Duration())},
            "leader " + to_text(leader_) + " of " + term_text(term()) +
                " has stopped sending heartbeats");
        changes_.lost(LeaderLoss::silent);
        set_leader(NodeId());
    }
    leaderless_.asked();
    role_ = PreCandidate{VoteTally(status.configuration)};
    VoteTally& tally = std::get<PreCandidate>(role_).tally;
    tally.count(self_, true, options_.disk);
    ask_peers(tally.voters(), PreVote{term().next(), status.last});
    if (tally.won()) enqueue(StartElection{});
}

void Election::on(const PreVote& request, const Envelope& envelope) {
    enqueue(HandlePreVote{request, envelope});
}

// Diss. §9.6 and §4.2.3: not while a leader is heard. Term and vote do not change here.
void Election::handle_pre_vote(const HandlePreVote& task, const LogStatus& status) {
    const bool up_to_date = task.request.last.at_least_as_up_to_date_as(status.last);
    const VoteRefusal why = task.request.term <= term() ? VoteRefusal::stale_term
                            : leader_is_heard(status)   ? VoteRefusal::has_leader
                                                        : judge_log(task.request.last, status);
    const bool granted = why == VoteRefusal::none;
    reply(task, why);
    const NodeId rival = task.asked.from.node;
    if (!up_to_date) skip_turn_of(rival);
    if (granted && is<PreCandidate>() && yields_to(self_, status.last, rival, task.request.last))
        become_follower("left the election to " + to_text(rival));
}

void Election::on(const PreVoteReply& reply, const Envelope& envelope) {
    leaderless_.answered(envelope.from.node, reply.granted, reply.current);
    if (reply.current > term()) return enqueue(StepDown{reply.current});
    auto* candidate = std::get_if<PreCandidate>(&role_);
    if (!candidate || reply.term != term().next()) return;  // to an earlier pre-vote
    candidate->tally.count(envelope.from.node, reply.granted, reply.disk);
    if (candidate->tally.won()) return enqueue(StartElection{});
    if (candidate->tally.lost())
        campaign_failed("most peers still have a leader, or have a newer log");
}

// Raft §5.2. The fence was of the next term, so this node has just entered it.
void Election::start_election(const StartElection& task, const LogStatus& status) {
    CHECK(term() > saved_.term, "a campaign begins a term");
    CHECK(!vote(), "in which this node has not voted");
    const bool unfit = status.removed || status.forgetful || !is_bound(status) ||
                       (status.diverged && task.forced());
    if (!may_campaign() || unfit) return step_down(StepDown{term()});
    hard_state_.vote = self_;
    role_ = Candidate{VoteTally(status.configuration), status.last, task.cause};
    if (task.forced()) changes_.lost(LeaderLoss::handover);
    transfer_timeout_.stop();
    election_timeout_.start(draw_campaign_timeout());
    context_.report(LogLevel::info,
                    {task.forced() ? Incident::campaigns_at_once : Incident::campaigns, term()},
                    "candidate in " + term_text(term()) +
                        (task.forced() ? ": a leadership transfer or an election was requested"
                                       : ": won the pre-vote"));
    save(task);  // then request_votes()
}

// This node's vote for itself is durable: only now does it count, and may others hear of it.
void Election::request_votes() {
    auto* candidate = std::get_if<Candidate>(&role_);
    if (!candidate) return;  // the disk took longer than the election timeout
    CHECK(vote() == self_, "a candidate has voted for itself");
    CHECK(saved_ == hard_state_, "save, then speak");
    candidate->tally.count(self_, true, options_.disk);
    ask_peers(candidate->tally.voters(),
              RequestVote{term(), candidate->last, candidate->cause != CampaignCause::pre_vote,
                          candidate->cause == CampaignCause::handover});
    if (candidate->tally.won()) become_leader();
}

void Election::on(const RequestVote& request, const Envelope& envelope) {
    enqueue(HandleRequestVote{request, envelope});
}

// Raft §5.2, §5.4.1: one vote a term, first come first served, for a log that is not behind.
void Election::decide_vote(const HandleRequestVote& task, const LogStatus& status) {
    CHECK(!is<Candidate>());
    CHECK(!is<Leader>(), "those refuse without a fence");
    if (task.request.forced) changes_.lost(LeaderLoss::handover);
    const NodeId candidate = task.asked.from.node;
    const bool free = !vote() || vote() == candidate;
    const VoteRefusal why = task.request.term != term() ? VoteRefusal::stale_term
                            : !free                     ? VoteRefusal::already_voted
                                                        : judge_log(task.request.last, status);
    if (why == VoteRefusal::none) {
        hard_state_.vote = candidate;
        election_timeout_.start(draw_campaign_timeout());
    }
    save(HandleRequestVote{task.request, task.asked, status.nearly_full, why});  // then the reply
}

void Election::on(const RequestVoteReply& reply, const Envelope& envelope) {
    leaderless_.answered(envelope.from.node, reply.granted, reply.current);
    if (reply.current > term()) return enqueue(StepDown{reply.current});
    auto* candidate = std::get_if<Candidate>(&role_);
    if (!candidate || reply.term != term()) return;  // to an earlier campaign
    // Nobody has been asked before this node's own vote was saved: such an answer is forged.
    if (saved_.term != term()) return;
    candidate->nearly_full = candidate->nearly_full || reply.nearly_full;
    candidate->tally.count(envelope.from.node, reply.granted, reply.disk);
    if (candidate->tally.won()) return become_leader();
    if (candidate->tally.lost())
        campaign_failed("most peers voted for another candidate, or have a newer log");
}

void Election::become_leader() {
    CHECK(vote() == self_, "a candidate has voted for itself");
    const auto granted = std::get<Candidate>(role_).tally.granted();
    const bool nearly_full = std::get<Candidate>(role_).nearly_full;
    std::string by;
    for (NodeId node : granted) by += (by.empty() ? "" : ", ") + to_text(node);
    context_.report(LogLevel::info,
                    {.kind = Incident::elected,
                     .term = term(),
                     .voters = std::ranges::to<std::vector>(granted)},
                    "leader of " + term_text(term()) + ": elected by " + by);
    role_ = Leader{};
    failures_ = 0;
    election_timeout_.stop();
    context_.tell(ActorName::replicator, Lead{term(), nearly_full});
    set_leader(self_);
}

// ---- elections that come to nothing

// Refused, so others are there: try again soon, but later each time. If nobody answers, the
// election timeout ends the campaign.
void Election::campaign_failed(std::string_view why) {
    const bool keeps_its_timeout = is<Candidate>() && campaign_stretch(leaderless_terms_) > 1;
    become_follower(why);
    if (keeps_its_timeout) return;  // A quick retry would split the vote again.
    if (!may_jump_the_timeout()) return election_timeout_.start(draw_timeout());
    const Duration pause = retry_pause(failures_++);
    const Duration jittered = pause + Duration(context_.random(pause.count()));
    election_timeout_.start(std::min(jittered, draw_timeout()));
}

void Election::do_not_campaign(std::string_view why) {
    leaderless_.not_asking(why);
    become_follower(why);
}

void Election::wait_for_lease(Duration remaining) {
    leaderless_.not_asking("it is waiting for the leader lease to end");
    context_.note({Incident::lease_awaited, term(), NodeId(), remaining}, {});
    become_follower("the leader lease has not ended");
    election_timeout_.start(remaining + draw_timeout() - options_.election_timeout_min);
}

void Election::maybe_log_leaderless() {
    if (leader_) return;
    const auto line = leaderless_.line(context_.now(), {self_, term(), voters_, connected_});
    if (line) context_.report(LogLevel::warning, {Incident::leaderless, term()}, *line);
}

// ---- tasks: fence, decide, save, speak (design rules 1, 2 and 8)

void Election::enqueue(Task task) {
    const Term wanted = fence_for(task, term()).term;
    if (wanted > kTermMax)
        return context_.log(LogLevel::error, "dropped a message of " + term_text(wanted) +
                                                 ": the term is implausibly high");
    if (const Term next = limit_term_jump(wanted, term()); next < wanted) task = StepDown{next};
    waiting_.add(std::move(task));
    begin_next();
}

// Sends the fence of the next task, unless one is under way.
void Election::begin_next() {
    while (std::holds_alternative<std::monostate>(under_way_) && !waiting_.empty()) {
        Task task = waiting_.take();
        if (!still_valid(task, {term(), role(), stopping_})) {
            refuse(task);
            continue;
        }
        const Fence fence = fence_for(task, term());
        CHECK(fence.term >= term(), "terms never fall");
        under_way_ = Fencing{fence, std::move(task)};
        context_.tell(ActorName::replicator, fence);
    }
}

// The fence is in force, so a newer term is entered here and nowhere else. Or a promised lease has
// refused it: then nothing has changed, not even the term.
void Election::on(const Fenced& fenced, const Envelope&) {
    auto* fencing = std::get_if<Fencing>(&under_way_);
    CHECK(fencing);
    CHECK(fencing->fence.term == fenced.term, "one fence at a time, answered in order");
    const auto [fence, task] = std::move(*fencing);
    under_way_ = std::monostate{};
    if (auto* promised = std::get_if<Promised>(&fenced.outcome)) {
        CHECK(!fence.forced, "a forced fence is never refused");
        refuse(task, VoteRefusal::leader_lease);
        if (std::holds_alternative<StartPreVote>(task) ||
            std::holds_alternative<StartElection>(task))
            wait_for_lease(promised->remaining);
    } else {
        const LogStatus& status = std::get<LogStatus>(fenced.outcome);
        voters_ = status.configuration.voters();
        if (fence.term > term()) enter_term(fence.term);
        carry_out(task, status);
    }
    begin_next();
}

void Election::enter_term(Term term) {
    hard_state_ = {term, NodeId()};
    ++leaderless_terms_;
    become_follower("saw the newer term " + std::to_string(term.value));
    set_leader(NodeId());
}

void Election::carry_out(const Task& task, const LogStatus& status) {
    if (std::holds_alternative<StartPreVote>(task)) return start_pre_vote(status);
    if (auto* t = std::get_if<HandlePreVote>(&task)) return handle_pre_vote(*t, status);
    if (auto* t = std::get_if<StartElection>(&task)) return start_election(*t, status);
    if (auto* t = std::get_if<HandleRequestVote>(&task)) return decide_vote(*t, status);
    step_down(std::get<StepDown>(task));
}

// Only peers wait for an answer.
void Election::refuse(const Task& task, std::optional<VoteRefusal> why) {
    if (auto* t = std::get_if<HandlePreVote>(&task))
        reply(*t, why.value_or(t->why_invalid(term())));
    if (auto* t = std::get_if<HandleRequestVote>(&task))
        reply(*t, why.value_or(t->why_invalid(term())));
}

// Makes term and vote durable, then finishes the task; at once if they are durable already.
void Election::save(Task task) {
    CHECK(std::holds_alternative<std::monostate>(under_way_), "the next task has not begun");
    if (hard_state_ == saved_) return after_save(task);
    CHECK(term() >= saved_.term, "terms never fall");
    last_request_ = last_request_.next();
    under_way_ = Saving{last_request_, hard_state_, std::move(task)};
    context_.tell(ActorName::storage, SaveHardState{last_request_, term(), vote()});
}

void Election::on(const HardStateSaved& done, const Envelope&) {
    auto* saving = std::get_if<Saving>(&under_way_);
    CHECK(saving);
    CHECK(saving->request == done.request, "one save at a time, answered in order");
    CHECK(saving->state == hard_state_, "term and vote change only under a fence");
    const Task task = std::move(saving->task);
    under_way_ = std::monostate{};
    saved_ = hard_state_;
    context_.tell(ActorName::replicator, TermSaved{term()});
    after_save(task);
    begin_next();
}

void Election::after_save(const Task& task) {
    if (auto* t = std::get_if<HandleRequestVote>(&task)) {
        // A repeated request gets the saved vote, even if the log has grown meanwhile.
        const bool granted = vote() == t->asked.from.node;
        CHECK(granted || t->decision != VoteRefusal::none, "a refusal has a reason");
        reply(*t, granted ? VoteRefusal::none : t->decision);
    } else if (std::holds_alternative<StartElection>(task)) {
        request_votes();
    }
    maybe_stopped();
}

// ---- followers, and leaders that step down

void Election::step_down(const StepDown& task) {
    become_follower("stepped down in " + term_text(task.term));
    if (leader_ == self_) set_leader(NodeId());
    save(task);
}

void Election::become_follower(std::string_view why) {
    if (is<Follower>()) return;
    context_.log(is<PreCandidate>() ? LogLevel::debug : LogLevel::info,
                 "follower: " + std::string(why));
    role_ = Follower{};
    if (!election_timeout_.running()) election_timeout_.start(draw_timeout());
}

void Election::on(const TermSeen& seen, const Envelope&) {
    enqueue(StepDown{seen.term});
}

void Election::on(const LeaderHeard& heard, const Envelope&) {
    CHECK(heard.term <= term(), "the replicator works only in terms that were saved");
    if (heard.term != term()) return;  // the fence has moved on since
    if (is<Leader>()) {                // sent before this node won the term
        context_.log(LogLevel::error, to_text(heard.leader) + " claimed to be the leader of " +
                                          term_text(heard.term) + ", which this node leads");
        return;
    }
    become_follower("heard leader " + to_text(heard.leader) + " of " + term_text(heard.term));
    if (leader_ != heard.leader)
        context_.report(LogLevel::info, {Incident::follows, heard.term, heard.leader},
                        "follows " + to_text(heard.leader) + " in " + term_text(heard.term));
    failures_ = 0;
    set_leader(heard.leader);
    election_timeout_.start(draw_timeout());
    maybe_stopped();
}

void Election::on(const QuorumLost& lost, const Envelope&) {
    CHECK(lost.term <= term(), "the replicator leads only terms that were won here");
    if (lost.term != term() || !is<Leader>()) return;
    changes_.lost(LeaderLoss::no_quorum);
    context_.report(LogLevel::warning,
                    {Incident::quorum_lost, term(), self_, options_.election_timeout_min},
                    "no quorum has responded for an election timeout: stepping down");
    enqueue(StepDown{lost.term});
}

void Election::on(const Resign& resign, const Envelope&) {
    if (resign.term != term() || !is<Leader>()) return;
    enqueue(StepDown{resign.term});
}

void Election::on(const Reconfigured& reconfigured, const Envelope&) {
    voters_ = reconfigured.configuration.voters();
    needed_ = !voter() && reconfigured.votes;
}

// ---- leader changes on request: of a leader, an operator, or a process that stops

// Diss. §3.10. One that arrives late, in another term, must not depose a leader.
void Election::on(const TimeoutNow& now, const Envelope& envelope) {
    if (now.term != term() || envelope.from.node != leader_ || !may_campaign()) return;
    context_.note({Incident::told_to_campaign, term(), leader_}, {});
    enqueue(StartElection{CampaignCause::handover, term()});
}

void Election::on(const Campaign& campaign, const Envelope& envelope) {
    if (campaign.repeated_in.value_or(term()) < term()) return;
    const bool nothing_to_do = is<Leader>() && !campaign.new_term;
    context_.reply(envelope, CampaignReply{term(), nothing_to_do});
    if (nothing_to_do || !may_campaign()) return;
    if (!campaign.repeated_in)
        context_.note({Incident::asked_to_lead, term(), envelope.from.node}, {});
    if (is<Leader>()) {
        enqueue(StepDown{term()});  // This ends the lease.
        return enqueue(StartElection{CampaignCause::handover, term()});
    }
    // A node that has just started may not have heard the leader yet.
    const NodeId leader = leader_ ? leader_ : campaign.leader;
    if (!leader || leader == self_) return campaign_on_request();
    // The leader hands over once this node has all entries.
    context_.send({leader, ActorName::replicator}, TransferLeadership{self_});
    if (!transfer_timeout_.running()) transfer_timeout_.start(options_.election_timeout_min);
}

// No leader has handed over. With leases one may still be in force, so the voters are asked first.
void Election::campaign_on_request() {
    if (options_.lease)
        enqueue(StartPreVote{});
    else
        enqueue(StartElection{CampaignCause::request});
}

void Election::on(const Stop&, const Envelope&) {
    stopping_ = true;
    if (is<Leader>() && voters_.size() > 1) {
        context_.report(LogLevel::info, {Incident::stopping, term()},
                        "stopping: handing leadership over");
        context_.tell(ActorName::replicator, TransferLeadership{});
        stop_timeout_.start(options_.election_timeout_max);
    } else {
        context_.tell(ActorName::bus, Stopped{});
    }
}

void Election::maybe_stopped() {
    if (!stop_timeout_.running() || is<Leader>()) return;
    stop_timeout_.stop();
    context_.tell(ActorName::bus, Stopped{});
}

// ---- connections

// With a majority connected and no leader known, as after a start of the whole cluster, there is no
// need to wait for the election timeout. A leader would be heard within one heartbeat.
void Election::on(const PeerUp& up, const Envelope&) {
    connected_.insert(up.peer);
    if (leader_ || is<Candidate>() || is<Leader>() || !may_jump_the_timeout()) return;
    if (!majority_connected(voters_, connected_)) return;
    election_timeout_.start(options_.heartbeat * 2 + turn_of(self_, voters_, NodeId()));
}

// The leader's process is gone, so there is no need to wait for the election timeout. The survivors
// campaign one after the other, so that they do not split the vote.
void Election::on(const PeerLost& lost, const Envelope&) {
    connected_.erase(lost.peer);
    if (lost.peer == leader_ && options_.lease)
        context_.note({Incident::lease_awaited, term(), leader_, options_.election_timeout_min},
                      {});
    if (lost.peer != leader_ || !may_jump_the_timeout()) return;
    context_.report(LogLevel::info, {Incident::leader_disconnected, term(), lost.peer},
                    "the connection to leader " + to_text(lost.peer) + " broke");
    changes_.lost(LeaderLoss::disconnected);
    set_leader(NodeId());
    succession_ = {term(), lost.peer, voters_};
    election_timeout_.start(turn_of(self_, voters_, lost.peer));
}

// A busy leader defers some followers, so a survivor with an older log often has the first turn.
void Election::skip_turn_of(NodeId rival) {
    if (!succession_ || succession_->term != term() || leader_ || !is<Follower>()) return;
    if (std::erase(succession_->voters, rival) == 0) return;
    election_timeout_.start(turn_of(self_, succession_->voters, succession_->lost));
}

// ---- reports

void Election::on(const AskReport& ask, const Envelope& envelope) {
    context_.reply(envelope, ElectionReport{ask.ask, role(), term(), leader_, changes_.counts()});
}

RoleName Election::role() const {
    constexpr RoleName names[] = {RoleName::follower, RoleName::pre_candidate, RoleName::candidate,
                                  RoleName::leader};
    static_assert(std::size(names) == std::variant_size_v<Role>);
    return names[role_.index()];
}

std::string Election::describe() const {
    return std::string(to_string(role())) + " of " + term_text(term());
}

void Election::set_leader(NodeId leader) {
    if (leader) {
        changes_.found(term());
        transfer_timeout_.stop();
        leaderless_.led();
        leaderless_terms_ = 0;
    }
    leader_ = leader;
    const LeaderChanged news{term(), leader};
    if (news == leader_told_) return;
    leader_told_ = news;
    context_.tell(ActorName::gateway, news);
}

template <class PeerRequest>
void Election::reply(const PeerRequest& task, VoteRefusal why) {
    context_.reply(task.asked, task.reply(why, term(), options_.disk));
}

template <class M>
void Election::ask_peers(const std::vector<NodeId>& voters, const M& message) {
    for (NodeId voter : voters)
        if (voter != self_) context_.send({voter, ActorName::election}, message);
}

bool Election::leader_is_heard(const LogStatus& status) const {
    return status.since_leader && *status.since_leader < options_.election_timeout_min;
}

Duration Election::draw_timeout() {
    const auto spread = options_.election_timeout_max - options_.election_timeout_min;
    return options_.election_timeout_min + Duration(context_.random(spread.count() + 1));
}

Duration Election::draw_campaign_timeout() {
    return draw_timeout() * campaign_stretch(leaderless_terms_);
}

}  // namespace raftbus
