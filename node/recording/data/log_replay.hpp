// SPDX-License-Identifier: MPL-2.0
// log_replay: runs the state machine again from a checkpoint and the log, and compares what it says
// with what the replicator was told.
//
// The state machine has no picture, and needs none: what it applies follows from the log (Raft §2).
// The replicator's recording has each Apply and each Applied, with the state's digest. Owns: the
// actor and its world. Must not know: files, debuggers.
#pragma once

#include <map>

#include "node/recording/replay.hpp"
#include "storage/kv/state.hpp"
#include "storage/log/log.hpp"

namespace raftbus::recording {

// What a replicator and its state machine have said to each other.
struct AppliedPast {
    std::map<LogIndex, BatchHeader> given;  // by their first indexes
    std::map<LogIndex, Applied> told;
    // All up to here is committed; 0: nothing was given.
    LogIndex last() const { return given.empty() ? LogIndex() : given.rbegin()->second.last(); }
};
// From the steps of election and replicator, as far as they can be read.
AppliedPast applied_past_in(std::string_view steps);

class LogReplay final : public Played {
public:
    // State and log outlive it, and are changed: they have to be copies. The log continues the
    // state.
    LogReplay(NodeId node, KvState& state, Log& log, Watch watch);
    ~LogReplay() override;

    // Gives it one batch at a time, up to past.last(), which the log must reach and the state must
    // not. Call it once.
    std::optional<ReplayFault> play(const AppliedPast& past);
    // How many recorded answers it has given again.
    std::uint64_t compared() const { return compared_; }
    std::vector<std::pair<ActorName, std::string>> described() const override;

private:
    class World;
    bool apply(const Batch& batch, const AppliedPast& past);
    bool give(decltype(Turn::given) given);
    void compare(const Applied& replayed, const AppliedPast& past);

    KvState& state_;
    Log& log_;
    std::unique_ptr<World> world_;
    std::unique_ptr<Actor> actor_;
    std::uint64_t compared_ = 0;
    LogIndex last_equal_;
};

}  // namespace raftbus::recording
