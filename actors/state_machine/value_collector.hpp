// SPDX-License-Identifier: MPL-2.0
// value_collector: runs the garbage collection of large values in the background, at its pace. Each
// node collects by itself: no other node and no client can tell.
//
// Owns: the round under way, the pause after it, and the removal of files that nobody needs.
// Must not know: what is garbage.
#pragma once

#include <memory>
#include <string>

#include "actors/state_machine/jobs.hpp"
#include "actors/timer.hpp"
#include "storage/kv/state.hpp"
#include "storage/values/large_values.hpp"

namespace raftbus {

class ValueCollector {
public:
    // All references must outlive the collector.
    ValueCollector(Context& context, TimerTable& timers, StateJobs& jobs, KvView& state)
        : context_(context),
          jobs_(jobs),
          state_(state),
          values_(state.values()),
          tick_(timers, state_timer::kCollectTick, [this] { tick(); }),
          pause_(timers, state_timer::kCollectPause) {}

    // After each burst. `may_copy`: the state is sound, is going to stay, and can be flushed.
    void go_on(bool may_copy);
    // Files may have become free, or have left the log.
    void look_again() { sweep_due_ = copy_due_ = true; }

private:
    struct Round {
        std::shared_ptr<Collection> collection;
        std::string damage;
    };

    void tick();
    void sweep();
    void begin_round();
    void pause_after_round();
    JobOutcome end_round();
    JobOutcome on_damaged_value(const std::string& damage);

    Context& context_;
    StateJobs& jobs_;
    const KvView& state_;
    LargeValues& values_;
    Timer tick_;   // runs while large values are in use
    Timer pause_;  // runs until the next round may begin
    // The last round's beginning and size, and the setting with which its pause was computed.
    Moment round_began_;
    std::uint64_t round_bytes_ = 0, paused_at_rate_ = 0;
    std::shared_ptr<Round> round_;
    bool copy_due_ = false;
    bool sweep_due_ = false;
    bool sweeping_ = false;
    bool room_ = true;  // for the last round's copy
};

}  // namespace raftbus
