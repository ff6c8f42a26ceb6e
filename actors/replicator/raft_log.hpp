// SPDX-License-Identifier: MPL-2.0
// raft_log: this node's copy of the log: its tail in memory, how much of it is durable and
// committed, and how much the state machine was given.
//
// Owns: LogTail, Configurations, DurableIndex, the commit index, the numbers of storage requests.
// Must not know: roles, terms' meaning, peers.
// Sends: Append, ReadLog, Compact, RestartLog (storage); Apply, InstallState, FlushState (state
//   machine).
#pragma once

#include <optional>

#include "actors/context.hpp"
#include "actors/options.hpp"
#include "actors/replicator/byte_window.hpp"
#include "actors/replicator/configurations.hpp"
#include "actors/replicator/durable_index.hpp"
#include "actors/replicator/entry_requests.hpp"
#include "actors/replicator/leader/digest_check.hpp"
#include "actors/replicator/log_tail.hpp"

namespace raftbus {

class RaftLog {
public:
    // `applied`, `clock`, `configured`: the last index, the time and the last configuration of the
    // state machine. Everything up to `applied` and up to recovered.committed is committed.
    RaftLog(Context& context, const RaftOptions& options, const RecoveredLog& recovered,
            LogIndex applied, WallTime clock, const StoredConfiguration& configured);

    const LogTail& tail() const { return tail_; }
    EntryId last() const { return tail_.last(); }
    const Configurations& configurations() const { return configurations_; }
    // The configuration in force, which is the newest one in the log.
    const Configuration& configuration() const { return configurations_.in_force().configuration; }
    // The last configuration that is known to be committed.
    const Configurations::Entry& committed_configuration() const {
        return configurations_.at(commit_);
    }
    // The log is on disk up to here; at most last().
    LogIndex durable() const;
    LogEndReport end_report() const;
    LogIndex commit() const { return commit_; }
    std::uint64_t uncommitted_bytes() const { return uncommitted_.bytes(); }
    // Storage has refused entries, and they are not written yet.
    bool out_of_space() const { return out_of_space_; }
    bool short_of_space() const { return out_of_space_ || room_.nearly_full; }
    // As storage has reported it; none while the log is out of space.
    LogRoom room() const { return out_of_space_ ? LogRoom{true, 0} : room_; }
    // The leader refuses writes for lack of space. For a moment, a log whose room is limited frees
    // what it can, even if it is not nearly full.
    void want_room();
    bool room_wanted() const { return context_.now() < room_request_.wanted_until; }
    // No storage request has been waiting for longer than `limit`.
    bool storage_answers(Duration limit) const;

    // The newest time in this log and the state. Truncated entries do not count: the clock of their
    // leader may have been ahead.
    WallTime newest_time() const { return newest_time_; }
    // A leader was at work at that moment, so the cluster's time was running.
    void time_ran_until(Moment moment) { time_ran_until_ = std::max(time_ran_until_, moment); }
    // Where a new leader's clock begins: newest_time(), plus the time that has run since this node
    // got that entry. 0 in a new cluster.
    WallTime cluster_time() const;
    // The state holds a lease or a key with a time to live.
    bool something_expires() const { return due_.has_value(); }
    // Something in the state expires at `time`, and no batch carries that time yet.
    bool awaits(WallTime time) const {
        return due_ && *due_ <= time && (newest_time_ < *due_ || needs_ticks_ || overdue());
    }
    // True if only ticks expire keys, and the applied tick at `index` has left some that were due.
    bool tick_fell_short(LogIndex index, WallTime time) const {
        return needs_ticks_ && due_ && *due_ <= time && state_ && state_->index >= index;
    }
    // Everything in the log is applied, and something is still to expire: each batch makes only a
    // limited number of keys expire.
    bool overdue() const {
        return due_ && *due_ <= clock_ && state_ && state_->index == last().index;
    }
    // The state's digest as the state machine last reported it.
    const std::optional<StateDigest>& state() const { return state_; }
    // Returns the last entry that the state machine has applied.
    LogIndex applied() const { return applied_; }
    // The state machine has stopped advancing in the next entry.
    bool state_stalled() const { return state_stalled_; }
    void set_state_stalled(bool stalled) { state_stalled_ = stalled; }
    const std::optional<StateDigest>& machine_hash() const { return machine_hash_; }  // likewise
    bool state_overloaded() const { return overloaded_; }                             // likewise

    // Adds a batch to the tail; storage gets it with the next flush(). A configuration is in force
    // from now on. `request`: the client request that it serves, for traces, if there is just one.
    void append(Batch batch, RequestId request = {});
    // The cause, for traces, of a message about the entries after `after`, up to `last`.
    Cause cause_for(LogIndex after, LogIndex last) const {
        return context_.cause_for(requests_.of(after, last));
    }
    // Truncates the log from `index` on, which is above the commit index, and tells storage at
    // once.
    void truncate_from(LogIndex index);
    // Gives storage what was appended since the last call, in one request.
    void flush();
    // Raises the commit index; lower values change nothing. At most last().
    void commit_to(LogIndex index);
    // After every burst: gives the state machine what is both committed and durable, within its
    // credit, and drops what memory need not hold.
    void feed_state_machine();

    void on(const Appended& done);
    void on(const AppendRefused& refused);
    void on(const LogRoom& room);
    void on(const Applied& applied);
    void on(const MachineHashed& hashed) { machine_hash_ = {hashed.index, hashed.hash}; }
    // False if the read was not for the state machine, but for a peer.
    bool on(const LogRead& read);

    // Asks storage for older batches; the answer has the number that is returned.
    StorageNumber read_for_peer(LogIndex from, std::uint64_t bytes_max);
    // The state is durable up to `flushed.index`: the log may be compacted.
    void on(const Flushed& flushed);
    void on(const Compacted& compacted);

    // The state, which includes `applied`, is damaged: it is given nothing more until a snapshot
    // replaces it.
    void state_damaged(LogIndex applied) { state_wanted_ = std::max(applied, LogIndex(1)); }
    // The state is damaged, and needs a snapshot that covers at least this; 0: it is not damaged.
    LogIndex state_wanted() const { return state_wanted_; }
    // A snapshot up to `last` would advance the state, or repair it. Entries that are committed but
    // find no room on the disk cannot be applied.
    bool needs_snapshot(LogIndex last) const {
        if (state_wanted_) return last >= state_wanted_;
        return last > (out_of_space_ ? std::max(handed_, std::min(commit_, durable())) : commit_);
    }

    // The state machine has the whole snapshot: it replaces its state with it, and is given nothing
    // meanwhile.
    void install(const SnapshotName& snapshot);
    const std::optional<SnapshotName>& installing() const { return installing_; }
    // It has done so, or failed. The log continues after the snapshot. If it does not have the
    // snapshot's last entry, it is dropped as a whole.
    void on(const StateInstalled& installed);

    // Once every heartbeat interval: tries to make room, and to write what there was none for.
    void retry_after_refusal();

private:
    struct RoomRequest {
        Moment asked;         // when the log last asked for room
        Moment wanted_until;  // until when it goes on asking
        RAFTBUS_STATE(asked, wanted_until);
    };

    StorageNumber next_request() { return last_request_ = last_request_.next(); }
    void send_unsent(std::uint64_t bytes_max);
    bool frees_room() const { return short_of_space() || (room_.room && room_wanted()); }
    void make_room();
    void write_what_was_refused();
    bool hand_over(std::vector<Batch> batches, LogIndex limit);
    void discard_for(EntryId snapshot_last);

    Context& context_;
    const RaftOptions& options_;
    StorageNumber last_request_;

    LogTail tail_;
    EntryRequests requests_;
    Configurations configurations_;
    DurableIndex on_disk_;
    LogIndex unsent_from_;  // storage was not given the entries from here on
    bool out_of_space_ = false;
    std::uint64_t retry_bytes_ = 0;  // of the next request while the log is out of space
    LogRoom room_;
    RoomRequest room_request_;
    LogIndex commit_;
    ByteWindow uncommitted_;
    // As the state machine reported them last: its time, when something expires next, its digest.
    WallTime clock_;
    std::optional<WallTime> due_;
    bool needs_ticks_ = false;
    std::optional<StateDigest> state_, machine_hash_;
    bool overloaded_ = false;
    WallTime newest_time_;
    Moment newest_since_;  // when newest_time_ last changed, or later
    Moment time_ran_until_;

    LogIndex state_wanted_;
    LogIndex handed_;  // the state machine was given everything up to here
    LogIndex applied_;
    bool state_stalled_ = false;
    ByteWindow applying_;
    std::optional<SnapshotName> installing_;
    std::optional<StorageNumber> reading_;  // the read of batches for the state machine
    RAFTBUS_STATE(last_request_, tail_, requests_, configurations_, on_disk_, unsent_from_,
                  out_of_space_, room_request_, commit_, uncommitted_, clock_, due_, needs_ticks_,
                  state_, overloaded_, newest_time_, state_wanted_, handed_, applied_,
                  state_stalled_, applying_, installing_, reading_, retry_bytes_, room_,
                  newest_since_, time_ran_until_, machine_hash_);
};

}  // namespace raftbus
