// SPDX-License-Identifier: MPL-2.0
// state_machine: the actor that applies committed entries, and answers reads from the state (Raft
// §5.3, §8).
//
// Takes: Apply, ReadSnapshot, WriteSnapshot, InstallState, LogCompacted (replicator);
//   FlushState (gateway, replicator); ReadState, DropRead, AskReport, ReadBackup, ReadView,
//   CloseView, ReadAudit, Watch, Unwatch, WatchCredit (gateway); LogRead, DivergenceLoaded
//   (storage); CompareDigest, DigestVerdict (the leader's replicator); ElectionReport (election);
//   ReadIndexReply, ReadRefused (the leader's replicator); AskToSaveReply (the leader's
//   replicator); FindDivergence, DivergenceFound (peers' state machines); Stop (bus).
// Sends: Applied, Flushed, SnapshotRead, SnapshotWritten, StateInstalled (replicator);
//   OutcomesReady, StateRead, StateReport, BackupRead, ViewRead, AuditRead, KeyringChanged,
//   SettingsChanged, Watching, WatchEvents, WatchEnded (gateway); ReadLog (storage); ReadIndex (the
//   leader's replicator); StateJudged (replicator, gateway); AskReport (election).
// Owns: whether the state may be used (it may be half applied, damaged, being replaced, or behind
//   after a restart), and the order in which Applier, ReadQueue, WatchServer and Flusher act.
// Must not know: why an entry is committed, what a client asked.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "actors/actor.hpp"
#include "actors/state_machine/applier.hpp"
#include "actors/state_machine/archive_confirmer.hpp"
#include "actors/state_machine/flusher.hpp"
#include "actors/state_machine/gateway_updates.hpp"
#include "actors/state_machine/history/history_writer.hpp"
#include "actors/state_machine/limits.hpp"
#include "actors/state_machine/machine/machine_keeper.hpp"
#include "actors/state_machine/read_queue.hpp"
#include "actors/state_machine/snapshots/flush_readers.hpp"
#include "actors/state_machine/snapshots/snapshot_reader.hpp"
#include "actors/state_machine/snapshots/snapshot_receiver.hpp"
#include "actors/state_machine/stall_watch.hpp"
#include "actors/state_machine/watches/watch_server.hpp"

namespace raftbus {

using StateMachineInbox =
    Messages<Apply, ReadState, AskReport, FlushState, ReadSnapshot, WriteSnapshot, InstallState,
             ReadBackup, CompareDigest, DigestVerdict, LogCompacted, Watch, Unwatch, WatchCredit,
             LogRead, ReadAudit, DropRead, ElectionReport, ReadIndexReply, ReadRefused,
             FindDivergence, DivergenceFound, AskToSaveReply, Stop, DivergenceLoaded, ReadView,
             CloseView>;

class StateMachine : public ActorOf<StateMachine, StateMachineInbox>, private StateCondition {
public:
    // The context and the state must outlive the actor. Only the actor and its jobs use the state.
    // `log_end` is the end of the log at start. Before a restart, clients may have seen the state
    // up to that entry, so requests without an index wait until the state has reached it again.
    // `past_piece_bytes` is the size of one ReadLog, which returns at least one batch.
    // `work_max` bounds the work of one burst; only the burst's last step may exceed it.
    // `txn_answer_bytes_max` bounds the answers of transactions that wait for the end of a batch.
    StateMachine(Context& context, KvState& state, EntryId log_end = {},
                 std::uint64_t past_piece_bytes = kPastPieceBytes,
                 std::uint64_t work_max = kStateWorkMax,
                 std::uint64_t txn_answer_bytes_max = kTxnAnswerBytesMax);
    // Call these before start(). The files must outlive the node's jobs.
    void keep_audit_in(TrailFiles& files) { audit_.writer().keep_in(files); }
    void keep_archive_in(TrailFiles& files) { archive_.writer().keep_in(files); }
    void set_repair_advice(const std::string& advice) { verdicts_.set_repair_advice(advice); }
    // For TrailWriter::finish().
    TrailWriter& audit_writer() { return audit_.writer(); }
    TrailWriter& archive_writer() { return archive_.writer(); }

    // Skips batches that are applied already: after a start the replicator sends the log again from
    // an earlier index. They are answered all the same, with Applied and OutcomesReady.
    void on(const Apply& apply, const Envelope& envelope);
    void on(const ReadState& read, const Envelope& envelope);
    void on(const DropRead& drop, const Envelope&) { reads_.drop(drop.read); }
    void on(const AskReport& ask, const Envelope& envelope);

    // Flushes what is applied, unless that is done, and answers with Flushed. Without room on the
    // disk it tries again until there is some.
    void on(const FlushState& flush, const Envelope& envelope);
    void on(const ReadSnapshot& read, const Envelope& envelope);
    void on(const WriteSnapshot& piece, const Envelope& envelope);
    // Applies nothing and answers no read until the snapshot is installed.
    void on(const InstallState& install, const Envelope& envelope);
    // A new backup has the state flushed first.
    void on(const ReadBackup& read, const Envelope& envelope);
    // So does a new view.
    void on(const ReadView& read, const Envelope& envelope);
    void on(const CloseView& close, const Envelope&) { flush_readers_.views.on(close); }

    // Digests of committed entries are facts in every term: no fence is needed here.
    void on(const CompareDigest& question, const Envelope& envelope);
    void on(const DigestVerdict& verdict, const Envelope& envelope);
    void on(const FindDivergence& question, const Envelope& envelope);
    void on(const DivergenceFound& found, const Envelope& envelope);
    void on(const DivergenceLoaded& loaded, const Envelope& envelope);
    void on(const LogCompacted& compacted, const Envelope& envelope);

    void on(const AskToSaveReply& reply, const Envelope& envelope);
    // Saves the user's machine, and answers with Stopped. The program must have a machine.
    void on(const Stop& stop, const Envelope& envelope);

    void on(const Watch& watch, const Envelope& envelope);
    void on(const Unwatch& unwatch, const Envelope& envelope);
    void on(const WatchCredit& credit, const Envelope& envelope);
    void on(const LogRead& read, const Envelope& envelope);
    void on(const ReadAudit& query, const Envelope& envelope);

    void on(const ElectionReport& report, const Envelope&) { confirmer_.on(report); }
    void on(const ReadIndexReply& reply, const Envelope& envelope);
    void on(const ReadRefused&, const Envelope&) {}  // The confirmer's timer repeats the question.

    void start() override;
    void on_timer(TimerId timer) override { timers_.fire(timer); }
    void on_drained() override;
    void on_job_done(JobId job) override;
    std::string describe() const override;

    // Returns the number of waiting requests.
    std::size_t waiting() const { return reads_.size() + early_.size(); }
    // These two methods return the work of the largest burst so far, and that of the last burst.
    std::uint64_t most_work() const { return pacer_.most_work(); }
    std::uint64_t last_work() const { return pacer_.last_work(); }
    const WatchRegistry& watches() const { return watches_.registry(); }
    const std::optional<StateDamage>& damage() const { return damage_; }
    // Returns the damage for which the last burst has given up history, if any.
    const std::optional<HistoryDamaged>& history_damage() const {
        return history_writer_.last_loss();
    }
    // Returns true if the state is intact and at one index, so that others may inspect it.
    bool readable() const { return at_one_index() && !damage_ && !applier_.deleting(); }

private:
    // A watch, backup or view without an index that arrived before the state reached `log_end_`.
    struct EarlyRequest {
        Envelope envelope;
        std::variant<Watch, ReadBackup, ReadView> request;
    };
    struct NoInstall {};
    struct Installing {
        SnapshotName snapshot;
        StateReport before;  // STATUS gets this report meanwhile.
    };

    const StateCondition& condition() const { return *this; }
    bool installing() const final { return std::holds_alternative<Installing>(install_); }
    bool damaged() const final { return damage_.has_value(); }
    bool usable() const final { return !installing() && !damaged(); }
    bool at_one_index() const final { return !installing() && !applier_.mid_batch(); }

    void apply_queued();
    void report_applied();
    Applied progress(bool overloaded);
    void confirm_archive();
    void resume_requests();
    void resume();
    void on_tombstones_skipped();
    StallWatch::Progress apply_progress() const;
    void on_stall_changed();
    StateJudged judgement() const;

    bool recovered() const;
    void release_early_requests_if_recovered();
    void retry_early_requests();
    void answer_due_reads();
    void release_pins();
    StateReport report() const;

    void write_state(StateJob job);
    void recount_if_due();
    void free_history_for_snapshot();
    void pause_readers(bool paused);
    void begin_install_if_ready();
    JobOutcome end_install(const Status& result);
    void adopt_installed_state(const SnapshotName& snapshot);

    void on_damage(const std::string& what);
    void report_health();

    Context& context_;
    TimerTable timers_{context_};
    StateJobs jobs_{context_};
    KvState& state_;
    Pacer pacer_;
    StateVerdicts verdicts_{context_, state_};
    AuditTrail audit_{context_, timers_, jobs_};
    ArchiveTrail archive_{context_, timers_, jobs_};
    ArchiveConfirmer confirmer_{context_, timers_, archive_.writer()};
    ValueReader reader_{context_, jobs_, state_.values(), condition()};
    ValueCollector collector_{context_, timers_, jobs_, state_};
    Prefetcher prefetcher_{jobs_, state_};
    Applier applier_;
    StallWatch stall_watch_{timers_, [this] { return apply_progress(); },
                            [this] { on_stall_changed(); }};
    Queries queries_{context_, timers_, state_, [this] { release_pins(); }};
    ReadQueue reads_{context_, jobs_, state_, pacer_, reader_, queries_};
    WatchServer watches_;
    SnapshotReader snapshots_{context_, timers_, jobs_, state_};
    FlushReaders flush_readers_{context_, timers_, jobs_, state_};
    SnapshotReceiver incoming_{context_, jobs_, [this] { return state_.receive_snapshot(); },
                               [this] { free_history_for_snapshot(); }};
    Flusher flusher_{context_,    timers_, jobs_,          state_,
                     condition(), pacer_,  flush_readers_, collector_};
    HistoryWriter history_writer_{context_, jobs_, state_, collector_};
    GatewayUpdates gateway_{context_, state_};
    std::optional<MachineKeeper> machine_;  // It is empty if the program has no user's machine.

    // An InstallState waits here until the old state is no longer in use.
    std::variant<NoInstall, InstallState, Installing> install_;
    std::optional<StateDamage> damage_;  // While it is set, nothing is applied, read or flushed.
    EntryId log_end_;                    // The log's end at start; {0, 0} once it is applied.
    std::vector<EarlyRequest> early_;    // The gateway's limits bound these requests.
    Cause apply_cause_;                  // The latest Apply, for the trace.
    bool reads_first_ = false;           // Reads precede entries in the current turn.
};

}  // namespace raftbus
