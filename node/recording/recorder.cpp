// SPDX-License-Identifier: MPL-2.0
#include "node/recording/recorder.hpp"

#include "actors/election/election.hpp"
#include "actors/replicator/replicator.hpp"
#include "storage/commands/command_body.hpp"

namespace raftbus::recording {

static_assert(std::is_same_v<decltype(&Election::on_drained), decltype(&Actor::on_drained)>,
              "election does nothing when it is drained, so that is not recorded");

template <class Inside, class... Arguments>
std::unique_ptr<Actor> Recorder::make(Inside*& inside, Context& world,
                                      const Arguments&... arguments) {
    const auto before_turn = [this, &world](Recorded&) { maybe_take_picture(world); };
    auto recorded = tape_ ? std::make_unique<Recorded>(*tape_, world, before_turn) : nullptr;
    auto made =
        std::make_unique<Inside>(recorded ? recorded->as_context() : world, options_, arguments...);
    inside = made.get();
    if (!recorded) return made;
    recorded->adopt(std::move(made));
    return recorded;
}

std::unique_ptr<Actor> Recorder::make_election(Context& context, HardState saved) {
    return make(election_, context, saved);
}

std::unique_ptr<Actor> Recorder::make_replicator(Context& context, const RecoveredLog& recovered,
                                                 LogIndex applied, WallTime clock,
                                                 const StoredConfiguration& configured) {
    return make(replicator_, context, kCommandPolicy, recovered, applied, clock, configured);
}

void Recorder::maybe_take_picture(const Context& context) {
    const bool at_start = !std::exchange(begun_, true);
    if (!at_start && !tape_->wants_picture()) return;
    CHECK(election_ && replicator_, "both are made before either is started");
    tape_->add_picture(
        bytes_of(Picture{context.self().node, at_start, context.now(), context.wall_time(),
                         picture_of(options_), picture_of(*election_), picture_of(*replicator_)}));
}

}  // namespace raftbus::recording
