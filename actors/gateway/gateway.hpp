// SPDX-License-Identifier: MPL-2.0
// gateway: the actor that clients talk to (docs/reference/protocol.md).
//
// Owns: the requests in flight, and the limits on them. The work is done by its parts, one for each
// kind of request. Each request is answered exactly once: it is refused at once; or it is taken in
// flight (actors/gateway/requests/in_flight.hpp), and answered by the part that works on it or at
// its deadline, whichever comes first. Must not know: sockets; how Raft works; what a command does.
//
// Takes: ClientRequests, RepliesTaken, StreamsTaken, ClientsConnected, LongestTurn, PeerUp,
//   PeerLost, PeerBusy, PeerSpeaks, PeersUnreachable, AskReport, Stop (bus);
//   LeaderChanged, ElectionReport (election);
//   CampaignReply (elections of all nodes); ReplicatorReport, StateFlushed, ClusterChanged,
//   FoundersAwaited (replicator); ReadIndexReply, ReadRefused (its own or the leader's
//   replicator); ProposeRefused, BodyPieceReply, MembersChanged, ChangeRefused (the leader's
//   replicator); StateRead, OutcomesReady, StateReport,
//   StateJudged, BackupRead, ViewRead, AuditRead, KeyringChanged, SettingsChanged, Watching,
//   WatchEvents, WatchEnded (state machine); LogRead (storage); Introduction, NodeKeys (peers'
//   gateways).
// Sends: ClientReplies, StreamReplies, KeysInForce, GatewayReport, Stopped (bus);
//   Campaign (elections of all nodes); ReadIndex (its own or the leader's replicator);
//   Propose, BodyPiece, ChangeMembers (the leader's replicator); AskReport
//   (election, replicator, state machine); ReadState, DropRead, ReadBackup, ReadView, CloseView,
//   ReadAudit, FlushState, Watch, Unwatch, WatchCredit (state machine); ReadLog (storage);
//   Introduction, NodeKeys (peers' gateways).
#pragma once

#include <string>
#include <variant>

#include "actors/actor.hpp"
#include "actors/gateway/auth/access.hpp"
#include "actors/gateway/auth/audits.hpp"
#include "actors/gateway/backups.hpp"
#include "actors/gateway/catch_up.hpp"
#include "actors/gateway/elections.hpp"
#include "actors/gateway/log_reads.hpp"
#include "actors/gateway/members.hpp"
#include "actors/gateway/options.hpp"
#include "actors/gateway/reads.hpp"
#include "actors/gateway/renewals.hpp"
#include "actors/gateway/requests/in_flight.hpp"
#include "actors/gateway/requests/replies.hpp"
#include "actors/gateway/snapshots.hpp"
#include "actors/gateway/status.hpp"
#include "actors/gateway/version_gate.hpp"
#include "actors/gateway/version_wait.hpp"
#include "actors/gateway/views.hpp"
#include "actors/gateway/watches/watches.hpp"
#include "actors/gateway/writes.hpp"
#include "actors/timer.hpp"
#include "messages/protocol/codec.hpp"

namespace raftbus {

using GatewayInbox =
    Messages<ClientRequests, LeaderChanged, FoundersAwaited, ProposeRefused, OutcomesReady,
             ReadIndexReply, ReadRefused, StateRead, LogRead, ElectionReport, ReplicatorReport,
             StateReport, CampaignReply, Introduction, PeerUp, PeerLost, Stop, StateFlushed,
             MembersChanged, ChangeRefused, BackupRead, StateJudged, RepliesTaken, ClientsConnected,
             LongestTurn, PeersUnreachable, ClusterChanged, PeerSpeaks, Watching, WatchEvents,
             WatchEnded, StreamsTaken, BodyPieceReply, KeyringChanged, NodeKeys, AuditRead,
             AskReport, SettingsChanged, PeerBusy, ViewRead>;

class Gateway : public ActorOf<Gateway, GatewayInbox> {
public:
    Gateway(Context& context, const GatewayOptions& options);
    // The listener hears of each request that took SlowRequest::kLeast or longer. It must not wait.
    void on_slow_request(SlowRequest::Listener listener) { replies_.on_slow(std::move(listener)); }
    // The listener hears of each BACKUP request with `schedule`. It must not wait.
    void on_backup_wanted(std::function<void()> listener) {
        backups_.on_schedule(std::move(listener));
    }
    // The listener hears once that the cluster has removed this node. It must not wait.
    void on_removed(std::function<void()> listener) {
        members_.on_own_removal(std::move(listener));
    }

    void on(const ClientRequests& requests, const Envelope& envelope);
    void on(const LeaderChanged& leader, const Envelope& envelope);
    void on(const FoundersAwaited& awaited, const Envelope&) { status_.on_founders(awaited); }
    void on(const OutcomesReady& ready, const Envelope& envelope);
    void on(const ReadIndexReply& reply, const Envelope& envelope);
    void on(const ReplicatorReport& report, const Envelope& envelope);
    void on(const StateReport& report, const Envelope& envelope);
    void on(const PeerUp& peer, const Envelope& envelope);
    void on(const PeerBusy& busy, const Envelope&) { writes_.on_peer_busy(busy.peer); }
    void on(const PeerLost& peer, const Envelope& envelope);
    void on(const Stop& stop, const Envelope& envelope);
    void on(const StateJudged& judged, const Envelope& envelope);
    void on(const ClusterChanged& changed, const Envelope& envelope);
    void on(const SettingsChanged& changed, const Envelope& envelope);
    void on(const PeerSpeaks& speaks, const Envelope& envelope);
    void on(const RepliesTaken& taken, const Envelope& envelope);
    void on(const WatchEvents& events, const Envelope& envelope);
    void on(const KeyringChanged& changed, const Envelope& envelope);
    void on(const NodeKeys& nodes, const Envelope& envelope);

    // Each of these messages concerns only one part.
    void on(const ProposeRefused& refused, const Envelope&) { writes_.on_refused(refused); }
    void on(const ReadRefused& refused, const Envelope&) { reads_.on_refused(refused); }
    void on(const StateRead& state, const Envelope&) { reads_.on_answers(state); }
    void on(const LogRead& read, const Envelope&) { log_.on_read(read); }
    void on(const ElectionReport& report, const Envelope&) { status_.on_report(report); }
    void on(const CampaignReply& reply, const Envelope& envelope) {
        elections_.on_campaign(reply, envelope.from.node);
    }
    void on(const Introduction& introduction, const Envelope& envelope) {
        status_.on_introduction(introduction, envelope.from.node);
    }
    void on(const MembersChanged& changed, const Envelope&) {
        members_.on_changed(changed, status_.described(changed.members));
        access_.keys.on(changed);
    }
    void on(const ChangeRefused& refused, const Envelope&) { members_.on_refused(refused); }
    void on(const StateFlushed& flushed, const Envelope&) { snapshots_.on_flushed(flushed); }
    void on(const BackupRead& read, const Envelope&) { backups_.on_read(read); }
    void on(const ViewRead& read, const Envelope&) { views_.on_read(read); }
    void on(const Watching& watching, const Envelope&) { watches_.on_news(watching); }
    void on(const WatchEnded& ended, const Envelope&) { watches_.on_news(ended); }
    void on(const StreamsTaken& taken, const Envelope&) { watches_.on_taken(taken); }
    void on(const PeersUnreachable& unreachable, const Envelope&) {
        status_.on_unreachable(unreachable);
    }
    void on(const ClientsConnected& connected, const Envelope&) {
        status_.on_connected(connected);
        watches_.on_closed(connected.closed);
    }
    void on(const LongestTurn& turn, const Envelope&) { status_.on_turn(turn); }
    void on(const BodyPieceReply& reply, const Envelope&) { writes_.on_pieces(reply); }
    void on(const AuditRead& page, const Envelope&) { audits_.on_read(page); }
    void on(const AskReport& ask, const Envelope&) {
        status_.report({.ask = ask.ask,
                        .watches = watches_.size(),
                        .watchers = watches_.busiest(),
                        .waiters = watches_.lock_waiters()});
    }

    void start() override;
    void on_timer(TimerId timer) override { timers_.fire(timer); }
    void on_drained() override;
    std::string describe() const override;

    const InFlight& in_flight() const { return in_flight_; }
    const GatewayReads& reads() const { return reads_; }
    const GatewayWatches& watches() const { return watches_; }
    const GatewayOptions& options() const { return options_; }
    // Proposals whose outcomes are not known yet.
    std::size_t proposals_outstanding() const { return writes_.outstanding_count(); }

private:
    // A node that was removed from the cluster serves only what needs no other node.
    enum class Phase : std::uint8_t { running, stopping, stopped, removed };
    bool stopping() const { return phase_ == Phase::stopping || phase_ == Phase::stopped; }

    void on_deadline();
    void on_stop_timeout();
    void expire(const std::vector<RequestKey>& keys);
    client::Failure expired(RequestKey key, const InFlightRequest& request);

    void take(const ClientFrame& frame, RequestId name, std::optional<Moment> held_until = {});
    void end_faulty(const ClientFrame& frame, RequestId name);
    void note_arrival(const ArrivedRequest& arrived, bool was_held);
    std::optional<auth::Caller> pass_gate(const ArrivedRequest& arrived, Moment deadline,
                                          bool was_held);
    std::optional<client::Failure> refusal_of(const ArrivedRequest& arrived) const;
    bool needs_leader(const client::Operation& operation) const;
    Moment deadline_of(const client::Decoded& decoded) const;
    RequestKey admit(const ArrivedRequest& arrived, Moment deadline, auth::Caller caller);
    RequestId next_request();
    client::Consistency consistency_of(const client::Operation& operation) const;
    LeaseQuery asked_by(auth::Caller caller, LeaseQuery query) const;
    void begin(RequestKey key, const client::Request& request, auth::Caller caller);
    void begin_read(RequestKey key, const client::Operation& operation, auth::Caller caller);
    void begin_write(RequestKey key, const client::Request& request, auth::Caller caller);
    void begin_other(RequestKey key, const client::Operation& operation, auth::Caller caller);
    bool awaits_version(const client::Request& request) const;
    void wait_for_version(RequestKey key, const client::Request& request, const ClientFrame& frame);
    void set_limits();
    void caught_up();
    void retry_waiting();

    Author author(auth::Caller caller) const;
    void change_keyring(RequestKey key, const client::ChangeKey& wanted, auth::Caller caller);
    void take_released();
    void on_access_timer();

    Context& context_;
    TimerTable timers_{context_};
    const GatewayOptions own_options_;
    GatewayOptions options_;  // with the cluster's settings
    client::Limits limits_;
    std::uint32_t requests_taken_ = 0;  // it may wrap: it only names requests in traces
    LeaderChanged leader_;
    LogIndex applied_;
    // Set while the state is damaged, or differs from the other nodes': the reply to every request
    // that needs it.
    std::optional<client::Failure> unserved_;
    Phase phase_ = Phase::running;

    VersionGate versions_;
    CatchUp catch_up_;
    InFlight in_flight_;
    Replies replies_;
    GatewayWrites writes_;
    GatewayReads reads_;
    GatewayRenewals renewals_;
    GatewayStatus status_;
    GatewayLogReads log_;
    GatewayElections elections_;
    GatewaySnapshots snapshots_;
    GatewayBackups backups_;
    GatewayViews views_;
    GatewayAudits audits_;
    GatewayMembers members_;
    GatewayWatches watches_;
    GatewayAccess access_;
    VersionWait version_wait_;

    DeadlineTimer deadline_;
    Timer stop_;  // It ends the requests that were in flight at a stop or a removal.
    RAFTBUS_STATE(options_, limits_, requests_taken_, leader_, applied_, unserved_, phase_,
                  versions_, catch_up_, in_flight_, replies_, writes_, reads_, renewals_, status_,
                  log_, elections_, snapshots_, backups_, views_, audits_, members_, watches_,
                  access_, version_wait_, deadline_, stop_);
};

}  // namespace raftbus
