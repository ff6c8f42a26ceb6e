// SPDX-License-Identifier: MPL-2.0
// writes: takes writes to the leader, and tells their clients the outcome.
//
// Owns: when to propose, to whom, and when to try again. Takes ProposeRefused, OutcomesReady,
// LeaderChanged, PeerUp, PeerBusy, BodyPieceReply, ReplicatorReport; sends Propose, AskReport, and
// the pieces of huge bodies. write_failures.hpp lists how a write fails. Must not know: what the
// commands say (proposals.hpp keeps them).
#pragma once

#include <array>
#include <deque>

#include "actors/body_transfer.hpp"
#include "actors/context.hpp"
#include "actors/gateway/auth/access.hpp"
#include "actors/gateway/ids.hpp"
#include "actors/gateway/options.hpp"
#include "actors/gateway/proposals.hpp"
#include "actors/gateway/requests/announcement.hpp"
#include "actors/gateway/requests/in_flight.hpp"
#include "actors/gateway/requests/overdue_writes.hpp"
#include "actors/gateway/requests/replies.hpp"
#include "actors/gateway/requests/write_pacer.hpp"
#include "actors/timer.hpp"

namespace raftbus {

class GatewayWrites {
public:
    GatewayWrites(Context& context, TimerTable& timers, const GatewayOptions& options,
                  InFlight& in_flight, Replies& replies);

    // Takes the write of a request that is in flight. Copies its bytes, and adds them to `cost`.
    void add(RequestKey key, Command command, WriteCost cost = {});
    // Proposes what waits, if there is a leader.
    void send_waiting();

    void on_leader_changed(const LeaderChanged& leader);
    void on_refused(const ProposeRefused& refused);
    void on_outcomes(const OutcomesReady& ready);
    // Returns the store's revision as of the newest outcomes.
    StoreRevision last_change() const { return last_change_; }
    // `applied` is the last entry whose outcomes the gateway has received.
    void on_report(const ReplicatorReport& report, LogIndex applied);
    void on_peer_up(NodeId peer);
    void on_peer_busy(NodeId peer);
    void on_pieces(const BodyPieceReply& reply);
    // Call it once the cluster has a version that this node supports. No write may come earlier.
    void on_floor_reached() { floor_reached_ = true; }
    void limit(std::uint64_t batch_bytes_max) { proposals_.limit(batch_bytes_max); }
    // Is told the outcome of each renewal. It must not answer requests.
    void on_renewed(std::function<void(RequestKey, const Renewed&)> listener) {
        renewed_ = std::move(listener);
    }
    void guarded_by(GatewayAccess& access) { access_ = &access; }
    std::size_t outstanding_count() const { return proposals_.outstanding_count(); }
    // Returns the stage for whose backlog a write was refused just now, or `none`.
    Incident::Reason overload() const {
        return context_.now() < overload_.shown_until ? overload_.stage : Incident::Reason::none;
    }
    // The cluster's incarnation: a new one explains why a session is gone.
    void belongs_to(const Incarnation& incarnation) { incarnation_ = incarnation; }

    // The write's deadline has passed. Returns the failure, with which the caller answers. Call it
    // once, while the request is in flight.
    client::Failure expired(const InFlightRequest& request);

private:
    std::array<WritePacer*, 2> pacers() { return {&pacers_.keys, &pacers_.machine}; }
    void prepare_for_machine(Command& command);
    void pace(RequestKey key, const Command& command, const WriteCost& cost);
    BatchNumber propose(RequestKey key, const Command& command);
    void run_pacers();
    void release_paced(WritePacer& pacer);
    void finish_paced(WritePacer::Ended how);
    client::Failure refusal_by(const WritePacer& pacer);
    void settle(ProposalNumber first, ProposalNumber last);
    void resume_retries(ProposalNumber first, ProposalNumber last);
    Duration oldest_age() const;
    void sample();
    void repeat_lost();
    void on_outcome(const Proposals::Decided& decided);
    void fail_skipped(Term term);
    void answer_retries(const BatchOutcome& batch);
    void answer_deletions(const OutcomesReady& ready);
    void announce_if_due();
    bool delay_batch();
    void send(Proposals::Outgoing outgoing);
    void send_huge();
    void repeat();
    void hold();
    // An outcome that is told in a later turn, since the replies of this one are long enough.
    struct Late {
        RequestKey key;
        client::Op op;
        CommandOutcome outcome;
        RAFTBUS_STATE(key, op, outcome);
    };

    // A range deletion that was applied, and whose reply follows when its last key is gone.
    struct Deleting {
        RequestKey key;
        std::uint64_t revision = 0;
        RAFTBUS_STATE(key, revision);
    };

    // A machine has its own pacer, so that its backlog does not hold up locks and other keys.
    struct Pacers {
        WritePacer keys, machine;
        bool stale = false;  // They may still count a batch that has ended without outcomes.
        RAFTBUS_STATE(keys, machine, stale);
    };
    // While proposals are slow, the gateway asks the replicator what they wait for.
    struct Sampling {
        Timer next;
        Moment reported = {};  // The time of the replicator's last report.
        Moment repeated = {};  // The time of the last repeat_lost().
        RAFTBUS_STATE(next, reported, repeated);
    };
    // The last refusal for overload.
    struct Overload {
        Incident::Reason stage = Incident::Reason::none;
        Moment shown_until;
        RAFTBUS_STATE(stage, shown_until);
    };

    bool too_much_at_once(std::uint64_t bytes);
    void give_late();
    void give(RequestKey key, client::Op op, const CommandOutcome& outcome);
    void give_denial(RequestKey key, const Denied& denied);
    void give_renewed(RequestKey key, const Renewed& renewed);
    void give_answer(RequestKey key, const Transacted& transacted);

    Context& context_;
    InFlight& in_flight_;
    Replies& replies_;
    GatewayAccess* access_ = nullptr;  // The gateway sets it before its first turn.
    std::function<void(RequestKey, const Renewed&)> renewed_;
    Proposals proposals_;
    Pacers pacers_;
    OverdueWrites overdue_;
    Sampling sampling_;
    Overload overload_;
    BatchDelay delay_;
    Timer delay_end_;  // It causes the turn in which a delayed batch is proposed.
    // The arrival of the delayed request that traces follow. As the cause of the proposal, it makes
    // a trace show the delay instead of the unrelated message that ended it.
    Cause delayed_;
    Announcement announcement_;
    LeaderChanged leader_;
    Term applied_term_;  // of the last entry that this node has applied
    StoreRevision last_change_;
    Incarnation incarnation_;  // of the cluster
    Duration hold_for_;        // how long to wait after the next refusal
    Timer retry_;              // runs while nothing is proposed after a refusal
    std::deque<Late> late_;    // bounded by the state machine's limit on transactions' replies
    std::vector<Deleting> deleting_;
    std::uint64_t given_ = 0;     // the cost of this turn's replies, in bytes
    Timer more_;                  // the next turn for late_
    bool floor_reached_ = false;  // The announcement waits for it.
    const PieceOptions pieces_;
    std::deque<Proposals::Outgoing> huge_;  // for another node, whose bodies go first
    std::optional<BodyTransfer> body_;      // of the first of them
    Timer body_again_;                      // brings turns, in which lost pieces are repeated
    RAFTBUS_STATE(proposals_, pacers_, overdue_, sampling_, overload_, delay_, delay_end_, delayed_,
                  announcement_, leader_, applied_term_, incarnation_, hold_for_, retry_, late_,
                  deleting_, given_, more_, floor_reached_, huge_, body_, body_again_,
                  last_change_);
};

}  // namespace raftbus
