// SPDX-License-Identifier: MPL-2.0
// election: when to campaign, whom to vote for, and which term this node is in.
//
// Owns: current term, vote, role, known leader, the election timer. Term and vote are durable
// through storage: saved before anything that depends on them is sent ("save, then speak"). Must
// not know: the log. The replicator reports the log status under the fence; votes are decided, and
// campaigns begun, on that report alone.
//
// Takes: PreVote, PreVoteReply, RequestVote, RequestVoteReply, TimeoutNow, Campaign (network);
//   Fenced, TermSeen, LeaderHeard, QuorumLost, Reconfigured, Resign (replicator);
//   HardStateSaved (storage); AskReport (gateway, state machine); PeerUp, PeerLost, Stop (bus).
// Sends: PreVote, PreVoteReply, RequestVote, RequestVoteReply (peers); CampaignReply (gateways);
//   Fence, TermSaved, Lead (replicator); SaveHardState (storage); LeaderChanged, ElectionReport
//   (gateway); TransferLeadership (the leader's replicator); Stopped (bus).
// Implements: Raft §5.2, §5.4.1, §6; Diss. §3.10 (transfer), §9.6 (pre-vote); the fence of
//   docs/internals/architecture.md.
#pragma once

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "actors/actor.hpp"
#include "actors/election/leader_changes.hpp"
#include "actors/election/leaderless.hpp"
#include "actors/election/tasks.hpp"
#include "actors/election/vote_tally.hpp"
#include "actors/options.hpp"
#include "actors/timer.hpp"
#include "storage/log/log.hpp"

namespace raftbus {

using ElectionInbox = Messages<PreVote, PreVoteReply, RequestVote, RequestVoteReply, TimeoutNow,
                               Campaign, Fenced, TermSeen, LeaderHeard, QuorumLost, HardStateSaved,
                               AskReport, PeerUp, PeerLost, Stop, Reconfigured, Resign>;

class Election : public ActorOf<Election, ElectionInbox> {
public:
    // `saved`: what storage held at the start. `options` must outlive this.
    Election(Context& context, const RaftOptions& options, HardState saved);

    void start() override;
    void on_timer(TimerId timer) override { timers_.fire(timer); }
    std::string describe() const override;

    void on(const PreVote&, const Envelope&);
    void on(const PreVoteReply&, const Envelope&);
    void on(const RequestVote&, const Envelope&);
    void on(const RequestVoteReply&, const Envelope&);
    void on(const TimeoutNow&, const Envelope&);
    void on(const Campaign&, const Envelope&);
    void on(const Fenced&, const Envelope&);
    void on(const TermSeen&, const Envelope&);
    void on(const LeaderHeard&, const Envelope&);
    void on(const QuorumLost&, const Envelope&);
    void on(const HardStateSaved&, const Envelope&);
    void on(const AskReport&, const Envelope&);
    void on(const PeerUp&, const Envelope&);
    void on(const PeerLost&, const Envelope&);
    void on(const Stop&, const Envelope&);
    void on(const Reconfigured&, const Envelope&);
    void on(const Resign&, const Envelope&);

    // For invariants, reports and tests.
    Term term() const { return hard_state_.term; }
    NodeId vote() const { return hard_state_.vote; }
    RoleName role() const;
    NodeId leader() const { return leader_; }
    // It works on no task, and waits for no votes.
    bool settled() const { return under_way_.index() == 0 && !is<Candidate>(); }

private:
    // ---- roles: leaving one destroys what belonged to it

    struct Follower {};
    struct PreCandidate {
        VoteTally tally;  // of the votes that peers would give in the next term
        RAFTBUS_STATE(tally);
    };
    struct Candidate {
        VoteTally tally;
        EntryId last;  // the log's end, as reported under the fence of this term
        CampaignCause cause;
        bool nearly_full = false;  // the log of a node that has answered
        RAFTBUS_STATE(tally, last, cause, nearly_full);
    };
    struct Leader {};
    using Role = std::variant<Follower, PreCandidate, Candidate, Leader>;

    template <class R>
    bool is() const {
        return std::holds_alternative<R>(role_);
    }

    // The survivors of a leader whose connection broke campaign one after the other.
    struct Succession {
        Term term;
        NodeId lost;
        std::vector<NodeId> voters;  // without those that this node's log rules out
        RAFTBUS_STATE(term, lost, voters);
    };

    // ---- tasks: one at a time is fenced, carried out and saved

    struct Fencing {  // a Fence was sent
        Fence fence;
        Task task;
        RAFTBUS_STATE(fence, task);
    };
    struct Saving {  // a SaveHardState was sent
        StorageNumber request;
        HardState state;
        Task task;
        RAFTBUS_STATE(request, state, task);
    };

    void enqueue(Task task);
    void begin_next();
    void carry_out(const Task& task, const LogStatus& status);
    // Without a reason, the task is no longer valid, and knows why.
    void refuse(const Task& task, std::optional<VoteRefusal> why = {});
    void save(Task task);
    void after_save(const Task& task);

    // What each task does once its fence is in force.
    bool is_bound(const LogStatus& status) const;
    void start_pre_vote(const LogStatus& status);
    void handle_pre_vote(const HandlePreVote& task, const LogStatus& status);
    void start_election(const StartElection& task, const LogStatus& status);
    void decide_vote(const HandleRequestVote& task, const LogStatus& status);
    void step_down(const StepDown& task);

    void skip_turn_of(NodeId rival);
    void on_election_timeout();
    void request_votes();
    void become_leader();
    void enter_term(Term term);
    void become_follower(std::string_view why);
    void campaign_failed(std::string_view why);
    void do_not_campaign(std::string_view why);
    void wait_for_lease(Duration remaining);
    void campaign_on_request();
    void set_leader(NodeId leader);
    void maybe_log_leaderless();
    void maybe_stopped();
    Duration draw_timeout();
    Duration draw_campaign_timeout();
    bool leader_is_heard(const LogStatus& status) const;
    bool voter() const { return std::ranges::contains(voters_, self_); }
    // Diss. §4.2.2: until the configuration without it is committed, a node that is leaving may be
    // the only one that can be elected.
    bool may_campaign() const { return voter() || needed_; }
    // Before the first term, no node has promised anything.
    bool may_jump_the_timeout() const { return options_.lease ? !term() : options_.fast_failover; }

    template <class PeerRequest>
    void reply(const PeerRequest& task, VoteRefusal why);
    template <class M>
    void ask_peers(const std::vector<NodeId>& voters, const M& message);

    // identity
    Context& context_;
    TimerTable timers_{context_};
    const RaftOptions& options_;
    const NodeId self_;
    // durable
    HardState hard_state_;
    HardState saved_;  // what storage is known to hold
    // volatile
    Role role_;
    NodeId leader_;               // of the current term, if known
    LeaderChanged leader_told_;   // what the gateway knows
    std::vector<NodeId> voters_;  // as last reported: a hint, votes are not counted by it
    bool needed_ = false;         // no longer a voter, but that may not be committed yet
    std::set<NodeId> connected_;
    std::optional<Succession> succession_;  // It is set while this node waits for its turn.
    TaskQueue waiting_;
    std::variant<std::monostate, Fencing, Saving> under_way_;
    StorageNumber last_request_;
    unsigned failures_ = 0;          // campaigns lost in a row
    unsigned leaderless_terms_ = 0;  // terms entered since a leader was last known
    Leaderless leaderless_;          // what to log while no leader is heard
    LeaderChanges changes_;
    bool stopping_ = false;
    // timers
    Timer election_timeout_;
    Timer transfer_timeout_;  // the leader was asked to hand over to this node, and has not yet
    Timer stop_timeout_;
    RAFTBUS_STATE(hard_state_, saved_, role_, leader_, leader_told_, voters_, needed_, connected_,
                  waiting_, under_way_, last_request_, failures_, leaderless_, changes_, stopping_,
                  election_timeout_, transfer_timeout_, stop_timeout_, succession_,
                  leaderless_terms_);
};

}  // namespace raftbus
