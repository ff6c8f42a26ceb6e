// SPDX-License-Identifier: MPL-2.0
// storage_actor: makes the node's log and hard state durable; the one actor that waits for the
// disk.
//
// Owns: the requests of the current burst, in order, and those that the disk has no room for.
// Must not know: roles, what a term means, files.
// Takes: SaveHardState (election); Append, RestartLog, Compact, Sideload, SavePromise (replicator);
//   ReadLog (replicator, gateway, state machine); SaveDivergence (state machine).
// Sends: HardStateSaved (election); Appended, AppendRefused, LogRoom, Compacted, Sideloaded,
//   PromiseSaved (replicator); LogRead (replicator, gateway, state machine); DivergenceLoaded
//   (state machine).
//
// A burst costs one sync. Its changes are staged as they come, written together when the burst is
// drained, and only then answered, in the order of the requests. If the disk fails, DiskFailed is
// thrown through the caller, and nothing of the burst is answered.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "actors/actor.hpp"
#include "actors/repair_advice.hpp"
#include "actors/timer.hpp"
#include "storage/log/log.hpp"

namespace raftbus {

using StorageInbox = Messages<SaveHardState, Append, ReadLog, RestartLog, Compact, Sideload,
                              SavePromise, SaveDivergence>;

class StorageActor : public ActorOf<StorageActor, StorageInbox> {
public:
    // `log` outlives the actor. The process seals it after the actor has stopped.
    StorageActor(Context& context, Log& log, std::string repair_advice = kRepairAdvice);
    // `sync` is called in place of Log::sync(), and must call it. For timing it: an actor's own
    // clock does not advance within a turn.
    void sync_by(std::function<void(Log&)> sync) { sync_ = std::move(sync); }

    void start() override;
    void on(const SaveHardState& save, const Envelope& envelope);
    void on(const Append& append, const Envelope& envelope);
    void on(const ReadLog& read, const Envelope& asked) { burst_.push_back({asked, read}); }
    void on(const RestartLog& restart, const Envelope& envelope);
    void on(const Compact& compact, const Envelope& asked) { burst_.push_back({asked, compact}); }
    void on(const Sideload& sideload, const Envelope& envelope);
    void on(const SavePromise& save, const Envelope& envelope);
    void on(const SaveDivergence& save, const Envelope& envelope);
    void on_job_done(JobId job) override;
    void on_timer(TimerId timer) override { timers_.fire(timer); }
    void on_drained() override;
    std::string describe() const override;

private:
    // What remains to be done for a request once the burst is durable: to send a reply, or to carry
    // out a request that works on the durable log.
    using AfterSync = std::variant<HardStateSaved, Appended, AppendRefused, ReadLog, Compact>;
    struct Pending {
        Envelope envelope;  // of the request
        AfterSync rest;
        RAFTBUS_STATE(envelope, rest);
    };
    struct WaitingSave {
        Envelope envelope;
        SaveHardState save;
        RAFTBUS_STATE(envelope, save);
    };
    struct WaitingChange {
        Envelope envelope;
        std::variant<RestartLog, Append> change;
        RAFTBUS_STATE(envelope, change);
    };

    // What has happened to the log since it was last written to. A write leads back to `active`.
    enum class Activity : std::uint8_t {
        active,    // written to since the idle timer was started
        idle,      // not written to since then
        seal_due,  // nor until the timer fired again
        sealed,    // or not written to since the start
        trim_due,  // sealed for long enough to remove some of the files it keeps
    };

    // Returns the log for a call that may wait for the disk.
    Log& disk();
    bool stage(const Append& append);
    void stage_saves();
    void take(const Append& append, const Envelope& envelope);
    void take_waiting_changes();
    void write_burst();
    void await_room_for_saves();
    void on_retry_timer();
    void on_idle_timer();
    void on_trim_timer();
    void answer(const Pending& pending);
    LogRead read(const ReadLog& read);
    Compacted compact(const Compact& compact);
    void begin_sideload();
    void note_room(bool room);
    void look_ahead();

    Context& context_;
    TimerTable timers_{context_};
    Log& log_;
    std::string repair_advice_;
    std::function<void(Log&)> sync_ = &Log::sync;
    std::vector<Pending> burst_;
    bool staged_ = false;  // something in the burst has to be written

    // Hard states that the disk has no room for. They are answered once they are saved; until then
    // election is silent.
    std::deque<WaitingSave> waiting_saves_;
    bool saves_refused_ = false;  // as last logged
    // Where the oldest refused Append would have changed the log. Requests that the replicator made
    // before it knew build on that one, so they are refused, too: until one begins there or before,
    // and fits.
    std::optional<LogIndex> refused_from_;
    // A RestartLog that the disk has no room for, then the changes that were requested after it.
    std::deque<WaitingChange> waiting_changes_;
    bool room_ = true;  // for appends and restarts, as last logged
    LogRoom told_;      // to the replicator

    bool only_ticks_ = false;  // in the last Append: the cluster is idle, although the log grows
    Activity activity_ = Activity::sealed;
    Timer retry_timer_;  // runs while saves or changes wait for room, or room is running out
    Timer idle_timer_;   // runs while the log is active or idle
    Timer trim_timer_;   // runs while the log is sealed and keeps more files than it needs

    std::deque<Sideload> sideloads_;              // the one under way, and the newest after it
    std::shared_ptr<SideloadedBody> sideloaded_;  // shared with the job
    Timer offer_timer_;  // a sideloaded body whose Append does not come is dropped
    RAFTBUS_STATE(burst_, staged_, waiting_saves_, saves_refused_, refused_from_, waiting_changes_,
                  room_, told_, only_ticks_, activity_, retry_timer_, idle_timer_, trim_timer_,
                  sideloads_, offer_timer_, repair_advice_);
};

}  // namespace raftbus
