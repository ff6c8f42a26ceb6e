// SPDX-License-Identifier: MPL-2.0
// state_machine: the actor that applies committed entries, and answers reads from the state (Raft
// §5.3, §8).
//
// Takes: Apply, ReadSnapshot, WriteSnapshot, InstallState, LogCompacted (replicator); FlushState
//   (gateway, replicator); ReadState, AskReport, ReadBackup, ReadAudit, Watch, Unwatch, WatchCredit
//   (gateway); LogRead (storage); CompareDigest, DigestVerdict (the leader's replicator).
// Sends: Applied, Flushed, SnapshotRead, SnapshotWritten, StateInstalled (replicator);
//   OutcomesReady, StateRead, StateReport, BackupRead, AuditRead, KeyringChanged, SettingsChanged,
//   Watching, WatchEvents, WatchEnded (gateway); ReadLog (storage); CompareDigestReply (the
//   leader's replicator); StateJudged (replicator, gateway).
// Owns: how far the state is applied, which reads wait for which index, when the state is flushed,
//   and when another node's replaces it. Sends what watches are told; watch_registry.hpp decides
//   what that is.
// Must not know: why an entry is committed, which node leads, what a client asked.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "actors/actor.hpp"
#include "actors/state_machine/archive_trail.hpp"
#include "actors/state_machine/audit_trail.hpp"
#include "actors/state_machine/backup_reader.hpp"
#include "actors/state_machine/digest_history.hpp"
#include "actors/state_machine/limits.hpp"
#include "actors/state_machine/queries.hpp"
#include "actors/state_machine/snapshot_reader.hpp"
#include "actors/state_machine/snapshot_receiver.hpp"
#include "actors/state_machine/value_collector.hpp"
#include "actors/state_machine/value_reader.hpp"
#include "actors/state_machine/watch_registry.hpp"
#include "actors/timer.hpp"
#include "storage/kv/state.hpp"

namespace raftbus {

using StateMachineInbox =
    Messages<Apply, ReadState, AskReport, FlushState, ReadSnapshot, WriteSnapshot, InstallState,
             ReadBackup, CompareDigest, DigestVerdict, LogCompacted, Watch, Unwatch, WatchCredit,
             LogRead, ReadAudit>;

class StateMachine : public ActorOf<StateMachine, StateMachineInbox> {
public:
    // Context and state must outlive the actor. Nothing else uses `state`, except the background
    // work that it hands out itself.
    // `log_end`: the end of the log as it was found at start. An earlier life of this process may
    // have shown clients the state up to there. So until the state has come back to it, requests
    // that name no index wait.
    // `past_piece_bytes`: of one ReadLog; at least one batch comes.
    // `work_max`: units of work in one burst, some milliseconds. Only its last step may exceed it.
    // `txn_answer_bytes_max`: of transactions' answers that wait until their batch is done.
    StateMachine(Context& context, KvState& state, EntryId log_end = {},
                 std::uint64_t past_piece_bytes = kPastPieceBytes,
                 std::uint64_t work_max = kStateWorkMax,
                 std::uint64_t txn_answer_bytes_max = kTxnAnswerBytesMax);
    // Call these before start(). The files must outlive the node's jobs.
    void keep_audit_in(TrailFiles& files) { audit_.keep_in(files); }
    void keep_archive_in(TrailFiles& files) { archive_.writer.keep_in(files); }
    // For TrailWriter::finish().
    TrailWriter& audit_writer() { return audit_.writer(); }
    TrailWriter& archive_writer() { return archive_.writer; }

    // Skips batches that are applied already: after a start the replicator sends the log again from
    // an earlier index. They are answered all the same, with Applied and OutcomesReady.
    void on(const Apply& apply, const Envelope& envelope);
    void on(const ReadState& read, const Envelope& envelope);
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

    // Digests of committed entries are facts in every term: no fence is needed here.
    void on(const CompareDigest& question, const Envelope& envelope);
    void on(const DigestVerdict& verdict, const Envelope& envelope);
    void on(const LogCompacted& compacted, const Envelope& envelope);

    void on(const Watch& watch, const Envelope& envelope);
    void on(const Unwatch& unwatch, const Envelope& envelope);
    void on(const WatchCredit& credit, const Envelope& envelope);
    void on(const LogRead& read, const Envelope& envelope);
    void on(const ReadAudit& query, const Envelope&) { audit_.on(query, state_.applied().index); }

    void start() override;
    void on_timer(TimerId timer) override;
    void on_drained() override;
    void on_job_done(JobId job) override;
    std::string describe() const override;

    // How many reads wait. The gateway's limit of requests in flight bounds them.
    std::size_t waiting() const {
        return waiting_.size() + long_reads_.size() + disk_reads_.size() + early_.size();
    }
    // The most work that one burst took so far.
    std::uint64_t most_work() const { return most_work_; }
    // The work that the last burst took.
    std::uint64_t last_work() const { return last_work_; }
    const WatchRegistry& watches() const { return watches_; }
    const std::optional<StateDamage>& damage() const { return damage_; }
    // Others may look at the state: it is sound, and that of one index.
    bool readable() const { return at_one_index() && !damage_; }

private:
    enum Job : JobId {
        kFlush = 1,
        kMakeSnapshot,
        kReadSnapshot,
        kInstall,
        kLeftovers,
        kMakeBackup,
        kReadBackup,
        kExplore,
        kFetch,
        kCollect,
        kSweep,
        kWriteAudit,
        kReadAudit,
        kWriteArchive
    };
    enum TimerName : TimerId {
        kSnapshotIdle = 1,
        kBackupIdle,
        kFlushAgain,
        kNextTurn,
        kCollectTick,
        kCollectPause,
        kGatherAudit,
        kGatherArchive,
        kLookAtPins
    };

    struct WaitingRead {
        Envelope envelope;
        ReadState read;
    };
    // A request that names no index, from before the state had come back to the log's end.
    struct EarlyRequest {
        Envelope envelope;
        std::variant<ReadState, Watch, ReadBackup> request;
    };

    // What is being done with the state as a whole: one thing at a time. Shared pointers are shared
    // with the job that does it.
    struct Idle {};
    struct PreparingFlush {};  // in as many turns as it takes; its job has not begun
    struct Flushing {
        std::shared_ptr<std::string> damage;  // found on the way; empty: none
    };
    struct Installing {
        SnapshotName snapshot;
        std::shared_ptr<Status> result;
        StateReport before;  // STATUS is told this meanwhile
    };
    using Phase = std::variant<Idle, PreparingFlush, Flushing, Installing>;

    template <class P>
    bool in() const {
        return std::holds_alternative<P>(phase_);
    }
    // The state is sound, and nothing is replacing it.
    bool may_apply() const { return !in<Installing>() && !damage_; }
    // The state is that of one index: no batch is half done, and nothing is replacing it.
    bool at_one_index() const { return !in<Installing>() && !mid_batch_; }
    // That, and this burst has work and bytes left for answers.
    bool may_answer() const;
    // Applying waits for another thread: for something that the half-done batch needs, or for the
    // audit or the archive to be written.
    bool apply_waits() const {
        return apply_explores_ || values_.awaited() || audit_.backlogged() ||
               archive_.writer.backlogged();
    }

    void apply_queued();
    void apply_batches();
    void bound_answers(std::size_t first);
    void tell_applied();
    void maybe_tell_keyring();
    void maybe_tell_settings();
    void take_up_waiting();
    bool explore();
    void explored();
    void fetched();
    void go_on();
    void go_on_later();
    StateReport report() const;

    void maybe_flush();
    void prepare_flush();
    void flushed();
    void put_off_flush();
    void forget_put_off_flush();
    void tell_flushed(std::uint64_t ask);
    void release_memory();

    void maybe_install();
    void installed();
    void begin_with_installed(const SnapshotName& snapshot);
    void keep_old_state(const SnapshotName& snapshot, const Error& why);

    void answer_waiting();
    void answer_or_hold(const ReadState& read, const Envelope& envelope);
    std::optional<ReadState> answer(const ReadState& read, const Envelope& envelope);
    ReadState unfinished(const ReadState& read);
    bool waits_for_reader(const Query& query) const;
    void expect(std::span<const Query> queries);
    bool settled() const;
    void maybe_settle();

    void begin_watch(const Watch& watch);
    void begin_due_watches();
    void maybe_read_log();
    bool maybe_another_incarnation();
    void tell(WatchRegistry::News news);

    void answer(const DigestHistory::Answer& answer);
    void tell_judged();
    void damaged(const std::string& what);
    void collector_found(const std::string& damage);
    void tell_of_whole_batches();
    void answer_damaged(const ReadState& read, const Envelope& envelope);

    Context& context_;
    KvState& state_;
    AuditTrail audit_;
    ArchiveTrail archive_;
    LogIndex keyring_told_;  // its last change that the gateway knows
    std::vector<SettingValue> settings_told_;

    // ---- large values
    LargeValues& values_;
    ValueReader reader_;
    ValueCollector collector_;

    // ---- applying
    std::deque<Batch> to_apply_;            // bounded by the replicator's credit
    Envelope applying_;                     // of the Apply that brought the last of them
    bool mid_batch_ = false;                // the first of them is half done
    bool untold_ = false;                   // something was applied since the last Applied
    std::vector<CommandOutcome> outcomes_;  // of the first of them, so far
    OutcomesReady done_;                    // to be sent with the next Applied
    std::uint64_t answer_bytes_ = 0;        // of transactions' answers in these two
    const std::uint64_t answer_bytes_max_;

    // ---- work
    const std::uint64_t work_max_;
    Work work_;                    // of this burst
    std::uint64_t last_work_ = 0;  // of the last one
    std::uint64_t most_work_ = 0;  // of all bursts so far
    Timer next_turn_;              // runs while there is work left for it
    bool reads_first_ = false;     // in the current turn
    bool exploring_ = false;       // the job of explore() runs
    bool apply_explores_ = false;  // applying continues when the job is done
    bool reads_explore_ = false;   // the first long read does
    const std::shared_ptr<std::string> explore_damage_ = std::make_shared<std::string>();

    // ---- reads
    std::multimap<LogIndex, WaitingRead> waiting_;  // by the index they wait for, then as they came
    std::deque<WaitingRead> long_reads_;  // scans that wait for a whole turn, or for a search
    std::deque<WaitingRead> disk_reads_;  // that wait until the reader has room
    std::uint64_t answered_bytes_ = 0;    // in this burst
    EntryId log_end_;                     // as found at start; {0, 0}: the state is back there
    std::vector<EarlyRequest> early_;     // bounded as waiting_, watches and backups are

    // ---- flushes, snapshots, installs
    std::optional<StateDamage> damage_;  // nothing is applied, read or flushed until it is replaced
    Phase phase_;
    std::optional<SnapshotName> install_due_;  // begins once a flush under way has ended
    bool flush_put_off_ = false;  // the last one found no room: the next one writes the same
    Timer flush_again_;           // runs until the next one may begin
    std::vector<std::uint64_t> flush_asks_;     // of FlushState, for the next flush
    std::vector<std::uint64_t> asks_in_flush_;  // for the one under way, or put off
    SnapshotReader snapshots_;
    BackupReader backups_;
    SnapshotReceiver incoming_;
    DigestHistory digests_;

    // ---- watches
    const std::uint64_t past_piece_bytes_;
    WatchRegistry watches_;
    Queries queries_{context_, state_, watches_, kLookAtPins};
    std::multimap<LogIndex, Watch> watches_due_;  // by the index they wait for
    std::unique_ptr<LogRead> log_read_due_;       // came while a batch was half done
    StorageNumber last_request_;                  // of reading the log for watches
    LogIndex configured_;      // of the configuration that the incarnation was read from
    Incarnation incarnation_;  // of the state
};

}  // namespace raftbus
