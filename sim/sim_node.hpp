// SPDX-License-Identifier: MPL-2.0
// sim_node: one machine: a disk, a clock and, while it runs, a process with the production actors.
// Each actor is busy for a while with a burst, so that more messages wait for it meanwhile.
//
// Owns: what survives the node's process; the process; what waits for its actors. Must not know:
// what the messages mean, other nodes, rules.
//
// Storage's burst happens at once, but takes as long as its disk says: until then storage is busy,
// its answers are not sent, and a crash finds its writes unfinished (sim_disk).
#pragma once

#include <array>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "actors/gateway/options.hpp"
#include "actors/state_machine/limits.hpp"
#include "sim/network/mail.hpp"
#include "sim/node_clock.hpp"
#include "sim/sim_disk.hpp"
#include "sim/world.hpp"
#include "storage/kv/layers.hpp"
#include "storage/log/identity.hpp"

namespace raftbus {
class Election;
class Gateway;
class Log;
struct LogOptions;
class Replicator;
struct SoleSurvivor;
class StateMachine;
}  // namespace raftbus

namespace raftbus::sim {

class SimBase;

// The options of RaftOptions that may differ between nodes, and between the starts of one node.
struct Timing {
    Duration election_timeout_min{}, election_timeout_max{};
    std::optional<Duration> lease;
    bool fast_failover = false;
};

struct NodeOptions {
    // `disk` and, with `identified`, `rejoin_at` come from the directory. Faults begin at the first
    // start, and a quorum must make progress in spite of them.
    RaftOptions raft{.found_with_quorum = true};
    bool identified = false;      // data directories have ids, in their files `identity`
    std::vector<Timing> timings;  // If there are any, each start draws one of them.
    GatewayOptions gateway;
    std::uint64_t segment_bytes = 64 << 10;
    std::uint64_t keep_bytes = 1 << 20;  // of the log, when the state is flushed
    std::uint64_t keep_entries = 1'000'000;
    std::uint64_t work_max = kStateWorkMax;  // of one burst of the state machine
    KvLayersOptions state{.flush_bytes = 1 << 20, .replay_bytes = 16 << 10};
    std::uint64_t past_piece_bytes = kPastPieceBytes;  // for watches
    std::uint64_t cache_miss_percent = 0;              // See PageCache; 0: the base is in memory.
    std::optional<std::uint64_t> tombstones_per_move = {};  // See SimBase.
    bool audit = false, archive = false;
    bool refines = false;    // see sim/checkers/refinement.hpp
    bool raft_only = false;  // the data actors are left out of that
};

// What is in a node's data directory.
struct DataDirectory {
    std::map<std::string, std::string> files;
    std::shared_ptr<const SimBase> state;
};

class SimNode final : public Happening {
public:
    enum class State : std::uint8_t {
        down,
        starting,  // reads and repairs its log
        up,
        paused,   // no actor runs; its clock does
        refused,  // would not start: refusal() says why
    };

    // `options` and `world` outlive the node. It is down.
    SimNode(World& world, NodeId id, const NodeOptions& options, std::uint64_t seed);
    ~SimNode();

    NodeId id() const { return id_; }
    State state() const { return state_; }
    bool alive() const { return process_ != nullptr; }
    // Returns true if the process is alive and has started its actors.
    bool acts() const { return alive() && state_ != State::starting; }
    bool runs() const { return state_ == State::up; }
    const std::string& refusal() const { return refusal_; }
    // In the headers of its log's files.
    std::uint64_t log_identity() const;
    // The id of the data directory on which its process runs; 0 if directories have no ids.
    std::uint64_t directory_id() const;
    // How often it was started.
    std::uint64_t life() const { return life_; }

    // ---- what happens to it

    // Starts the process, which is not alive (CHECKed).
    void boot();
    // The process ends at once. What it has written is kept as `power_loss` says; nullopt: as the
    // operating system has it.
    void die(std::optional<Crash> power_loss, std::uint64_t seed, std::string_view why);
    // The process stops in an orderly way.
    void stop();
    // While it is not alive: removes its data. Only a term is stored, this one, and, if directories
    // have ids, `identity`.
    void empty(Term term, const std::optional<Identity>& identity = {});
    // A copy of its data directory, and another one in its place; the latter while it is not alive.
    DataDirectory directory() const;
    // What `raftbus recover` does there, which has to succeed; the node is not alive.
    SoleSurvivor survive_alone(std::uint64_t random);
    void put_back(const DataDirectory& directory);
    void pause();
    void resume();
    SimDisk& disk() { return disk_; }
    SimBase& base() { return *base_; }
    NodeClock& clock() { return clock_; }
    const NodeClock& clock() const { return clock_; }

    // ---- for tests that move messages by hand

    // Hands the actor the oldest letter of this pipe, as if it had just come.
    void deliver(Mail::PipeNumber pipe);
    // The same, but the letter stays in the pipe.
    void deliver_copy(Mail::PipeNumber pipe);
    // Fires a timer, whatever time it is. False: it is not running.
    bool fire(ActorName actor, TimerId timer);

    // ---- observations; of actors only while the process is alive

    // With NodeOptions::refines: judges the turns since the last call. Returns what is wrong.
    std::optional<std::string> refine();
    const Election& election() const;
    const Replicator& replicator() const;
    const Configuration& configuration() const;  // The configuration in force in the node's log.
    const StateMachine& state_machine() const;
    const Gateway& gateway() const;
    const KvState& kv() const;
    KvState& kv();
    Log& log();
    const NodeOptions& options() const { return options_; }
    // As its directory completes them; only while the process is alive.
    const RaftOptions& raft() const;
    // Which node the directory says that it belongs to; likewise.
    NodeId owner() const;
    World& world() { return world_; }

    // ---- for its contexts and the world

    void happen(std::uint32_t what, std::uint64_t which) override;
    void expect_letter(Moment due, Mail::PipeNumber pipe);
    void expect_stray(Moment due, std::uint64_t number, ActorName receiver);
    // When a message that the actor sends now goes out: storage's once its disk is done.
    Moment leaves_at(ActorName actor) const;
    void start_timer(ActorName actor, TimerId id, std::uint32_t setting, Duration after);
    void start_job(ActorName actor, JobId id, JobKind kind, JobWork work);
    std::uint64_t next_trace_sequence() { return ++traced_; }

private:
    enum class Todo : std::uint8_t { letter, stray, timer, job, wake, start, fail };
    struct Waiting {
        Todo todo;
        std::uint64_t which;
    };
    struct Slot;
    struct Process;

    static std::uint32_t what(Todo todo, ActorName actor);
    std::uint64_t of_this_life(std::uint64_t which) const;
    Slot& slot(ActorName actor);
    LogOptions log_options() const;
    RaftOptions draw_raft_options();
    std::shared_ptr<SimBase> new_base();
    std::optional<Identity> identify(Disk& disk);
    void open_process();
    void make_actors();
    void fail(const DiskFailed& failed);
    void die_of_failure();
    void bury(std::string_view why);
    void drop_waiting();
    void start_actors();
    void arrive(ActorName actor, Waiting waiting);
    void wake_later(ActorName actor);
    void run_waiting(ActorName actor);
    void handle(ActorName actor, Waiting waiting);
    void take(ActorName actor, const Opened& letter);
    void drain(ActorName actor);
    void hold_thread_up();
    template <class Step>
    void guarded(ActorName actor, Step step);

    World& world_;
    const NodeId id_;
    const NodeOptions& options_;
    Random random_;
    Random cache_random_;  // Look-ups draw from it, so that they do not shift other draws.
    NodeClock clock_;
    SimDisk disk_;
    std::unique_ptr<Disk> wrapped_disk_;
    std::shared_ptr<SimBase> base_;
    State state_ = State::down;
    std::string refusal_;
    std::string failure_;  // of the disk, which ends the process in a moment; empty: none
    std::uint64_t life_ = 0;
    std::uint64_t traced_ = 0;
    std::unique_ptr<Process> process_;
};

}  // namespace raftbus::sim
