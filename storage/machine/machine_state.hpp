// SPDX-License-Identifier: MPL-2.0
// machine_state: the user's machine as a part of the replicated state.
//
// Owns: the instance, its versions, and when it is saved. Must not know: sessions, threads, files.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "messages/local/reads.hpp"
#include "messages/local/reports.hpp"
#include "storage/commands/machine_piece.hpp"
#include "storage/machine/machine_image.hpp"
#include "storage/machine/machine_records.hpp"
#include "storage/machine/machine_versions.hpp"

namespace raftbus {

class KvTable;

// Checksums in the order of their indexes.
using Checksums = std::deque<std::pair<LogIndex, std::uint64_t>>;

// Every flush stores the whole machine, but most flushes only extend its journal. A flush calls
// save() once the commands since the last save are as large as that save, so saving never costs
// much more than the log that it replaces. An owner that defers saves chooses that flush itself.
//
// A command that runs again, from the journal or from the Raft log, must get its first reply.
//
// Invariants: the stored image, the stored journal and `journal_.added` reproduce the instance,
// unless a save is due. No command is applied while saving() is true.
//
// The methods that run the user's code throw MachineFailed.
class MachineState {
public:
    MachineState() = default;  // The program has no machine.
    // `type` may be null, and must otherwise outlive this object. Call load() next.
    explicit MachineState(const MachineType* type) : type_(type) {}

    bool exists() const { return type_ != nullptr; }
    const MachineType& type() const { return *type_; }

    // Calls `each_note` for the stored records. Throws StateDamaged if one cannot be read.
    using UseNote = std::function<void(std::string_view name, std::string_view content)>;
    void load(const std::function<void(char space, const UseNote& use)>& each_note);

    // All further methods require a machine, except for follow(), those of flushes, and counts().
    // `wall_time` is the proposer's wall clock, or 0 if the entry has none.
    MachineReply apply(std::string_view command, std::uint64_t index, WallTime clock,
                       WallTime wall_time = {});
    MachineAnswer query(std::string_view question) const;
    // Returns the cluster's time at which wake() is due.
    std::optional<WallTime> wake_time();
    // `peers_count_calls`: see OldRules::digests_silent_wakes.
    MachineReply wake(std::uint64_t index, WallTime clock, bool peers_count_calls);
    // Returns the time for the next tick. This is wake_time(), unless wake() has not changed that.
    std::optional<WallTime> tick_time();
    // Returns the checksum of the last call if it has published events, or was a wake() that the
    // peers count, and else 0. No outcome shows either, so the state's digest needs this number.
    std::uint32_t take_effects() { return std::exchange(effects_, 0); }
    // Takes a piece of a restore. The last piece replaces the instance, unless it is rejected.
    MachineReply restore(const MachinePiece& piece, std::uint64_t index, WallTime clock,
                         bool checks_replies);
    void announce(NodeId node, std::uint32_t version) { head_.versions.announce(node, version); }
    // Call it after each announcement, and with each new configuration.
    void follow(const StoredConfiguration& stored);

    // The cluster's time is divided into periods, and nodes hash the state after the last command
    // of a period. They therefore hash the same states without any agreement.
    Duration hash_period() const;
    // Permits one call of hash(), in a later command or in hash_if_due().
    void permit_hash() { may_hash_ = true; }
    void hash_if_due(WallTime clock);
    std::optional<MachineHashed> take_hash() { return std::exchange(hashed_, std::nullopt); }
    const Checksums& recent_replies() const { return replies_; }

    // From now on the size of the journal causes no save; the owner asks wants_save() instead.
    void defer_saves() { defers_saves_ = true; }
    bool defers_saves() const { return defers_saves_; }
    bool wants_save() const;
    // Returns true if a start would replay commands that the next flush does not save.
    bool has_journal() const { return journal_.bytes > 0; }
    // Makes the next flush save the machine.
    void save_soon();
    bool save_due() const { return save_due_; }
    // The owner measures these two times.
    void add_replay_time(Duration time) { head_.replay_time += time; }
    void set_last_save(Duration time) { head_.last_save = time; }

    // Returns a function that adds the changes since the last call to a flush. That function may
    // run on another thread, and calls save() unless the job of begin_save() has done so.
    std::function<void(KvTable&)> freeze();
    // Returns true from a freeze() that needs a save until end_save().
    bool saving() const { return save_ != nullptr; }
    // Returns the job that calls save(), or an empty function if no save is needed.
    std::function<void()> begin_save() const;
    // Call it after either function has returned.
    void end_save();

    std::uint64_t unflushed_bytes() const { return journal_.added_bytes + restore_.added_bytes; }
    MachineCounts counts() const;

private:
    // The numbered records of one kind, and their changes since the last flush.
    struct Records {
        MachineRecord kind;
        std::uint64_t stored = 0;  // This many records exist when the last flush is written.
        std::uint64_t kept = 0;    // This many of those records are still valid.
        Chunks added = {};         // These chunks follow the valid records.
        std::uint64_t added_bytes = 0;
        std::uint64_t bytes = 0;  // The size of the valid and the added chunks.

        void loaded(std::string_view content);
        void clear();
        // Returns the changes, which then count as stored.
        Records take();
        void write_to(KvTable& table);
    };
    struct Save;

    MachineReply execute(MachineCommand command);
    void executed(std::uint64_t index, WallTime clock);
    std::uint32_t checksum_of_small_state() const;
    void check_reply(std::uint64_t index, std::uint32_t checksum);
    void on_new_reply(std::uint64_t index);
    void on_new_state();
    ImageInfo describe_image() const;
    void add_to_journal(const JournalRecord& record);
    MachineReply take_piece(const MachinePiece& piece, bool checks_replies);
    void drop_restore();
    void expect_supported_version() const;

    const MachineType* type_ = nullptr;
    std::shared_ptr<Machine> instance_;  // The job that saves it shares it.
    MachineHead head_;
    Records image_{MachineRecord::image};
    Records journal_{MachineRecord::journal};
    Records restore_{MachineRecord::restore};
    Chunks restored_;  // All pieces of the restore under way, including the stored ones.
    bool save_due_ = false;
    std::shared_ptr<Save> save_;
    bool defers_saves_ = false;
    // Since the last save, the operator has accepted a new reply or a new state.
    bool has_new_replies_ = false;
    std::uint64_t saves_ = 0, wakes_ = 0, events_ = 0;  // Since the state was opened or installed.

    Checksums replies_;
    std::uint32_t effects_ = 0;  // See take_effects().
    bool knows_wake_time_ = false;
    std::optional<WallTime> wake_time_;
    WallTime woken_for_, woken_at_;  // The wake time and the clock of the last wake().
    bool may_hash_ = false;
    std::uint64_t hashed_index_ = 0;  // The head's last index at the last call of hash().
    std::optional<MachineHashed> hashed_;
};

}  // namespace raftbus
