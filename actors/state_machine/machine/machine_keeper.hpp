// SPDX-License-Identifier: MPL-2.0
// machine_keeper: what the actor does for a user's machine between batches, because the replicated
// state has no clock and sends no messages.
//
// Owns: the measurement of the commands' time, when the machine may be hashed, and the
// MachineSaver. Sends: MachineHashed (replicator). Must not know: commands, and their outcomes.
#pragma once

#include <optional>

#include "actors/state_machine/machine/machine_saver.hpp"
#include "actors/state_machine/state_verdicts.hpp"

namespace raftbus {

// It exists only if the program has a machine. Nothing that it does changes the replicated state.
class MachineKeeper {
public:
    // All references must outlive the keeper.
    MachineKeeper(Context& context, TimerTable& timers, KvView& state, Flusher& flusher,
                  Pacer& pacer, StateVerdicts& verdicts)
        : context_(context),
          state_(state),
          verdicts_(verdicts),
          saver_(context, timers, state, flusher, pacer) {}

    // Call it at the start, and after an installation.
    void begin();
    // Call it before entries are applied.
    void applying();
    // Call it before clients receive any outcome. It adds the machine's timer to the message.
    void complete(Applied& applied);
    // `usable`: the state is intact, and is not being replaced.
    void end_burst(bool usable, bool caught_up);

    MachineSaver& saver() { return saver_; }

private:
    void report_hash();
    void mark_actions();

    Context& context_;
    KvView& state_;
    StateVerdicts& verdicts_;
    MachineSaver saver_;
    std::optional<Moment> applying_since_;  // In this burst.
    std::uint64_t commands_ = 0;            // The machine's count at that moment.
    std::optional<Moment> hashed_at_;
    std::uint64_t wakes_ = 0, events_ = 0;  // The machine's counts at the last Applied.
};

}  // namespace raftbus
