// SPDX-License-Identifier: MPL-2.0
// recorder: makes a node's election and replicator, so that all that goes in and out of them is
// written to one tape.
//
// Owns: the moments at which pictures are taken. Both actors have to run on one thread. Must not
// know: whether the world is real, simulated or replayed.
#pragma once

#include <memory>

#include "actors/actor.hpp"
#include "actors/options.hpp"
#include "node/recording/recorded.hpp"
#include "storage/log/log.hpp"

namespace raftbus::recording {

class Recorder {
public:
    // Both outlive it, and it outlives the actors. Without a tape it makes them as they are.
    Recorder(Tape* tape, const RaftOptions& options) : tape_(tape), options_(options) {}
    Recorder(Recorder&&) = delete;

    // As the constructors of the two. Both have to be made before either is started.
    std::unique_ptr<Actor> make_election(Context& context, HardState saved);
    std::unique_ptr<Actor> make_replicator(Context& context, const RecoveredLog& recovered,
                                           LogIndex applied, WallTime clock,
                                           const StoredConfiguration& configured);

    Election& election() const { return *election_; }
    Replicator& replicator() const { return *replicator_; }

private:
    template <class Inside, class... Arguments>
    std::unique_ptr<Actor> make(Inside*& inside, Context& world, const Arguments&... arguments);
    void maybe_take_picture(const Context& context);

    Tape* const tape_;
    const RaftOptions& options_;
    Election* election_ = nullptr;
    Replicator* replicator_ = nullptr;
    bool begun_ = false;
};

}  // namespace raftbus::recording
