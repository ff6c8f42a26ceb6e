// SPDX-License-Identifier: MPL-2.0
// value_collector: runs the garbage collection of large values in the background, at its pace. Each
// node collects by itself: no other node and no client can tell.
//
// Owns: the round under way, the pause after it, and the removal of files that nobody needs.
// Must not know: what is garbage.
#pragma once

#include <memory>
#include <string>

#include "actors/context.hpp"
#include "actors/timer.hpp"
#include "storage/values/large_values.hpp"

namespace raftbus {

class ValueCollector {
public:
    struct Means {
        JobId copy_job, sweep_job;
        TimerId tick_timer, pause_timer;
    };
    // Context and values outlive it.
    ValueCollector(Context& context, LargeValues& values, Means means)
        : context_(context),
          values_(values),
          means_(means),
          tick_(context, means.tick_timer),
          pause_(context, means.pause_timer) {}

    // After each burst. `may_copy`: the state is sound, is going to stay, and can be flushed.
    void go_on(bool may_copy);
    // Files may have become free, or have left the log.
    void look_again() { sweep_due_ = copy_due_ = true; }
    void on_timer(TimerId timer);
    // False if the job is another's.
    bool on_job_done(JobId job);
    // What the last round found damaged; empty: nothing.
    std::string take_damage() { return std::exchange(damage_, {}); }
    bool copying() const { return round_ != nullptr; }

private:
    struct Round {
        std::shared_ptr<Collection> collection;
        std::string damage;
    };

    void sweep();
    void begin_round();
    void pause_after_round();
    void end_round();

    Context& context_;
    LargeValues& values_;
    const Means means_;
    Timer tick_;   // runs while there are large values or value files
    Timer pause_;  // runs until the next round may begin
    // The last round's beginning and size, and the setting with which its pause was computed.
    Moment round_began_;
    std::uint64_t round_bytes_ = 0, paused_at_rate_ = 0;
    std::shared_ptr<Round> round_;
    std::string damage_;
    bool copy_due_ = false;
    bool sweep_due_ = false;
    bool sweeping_ = false;
    bool room_ = true;  // for the last round's copy
};

}  // namespace raftbus
