// SPDX-License-Identifier: MPL-2.0
// machine_saver: decides when the user's machine is saved, and obtains the leader's turn for it.
//
// Owns: the turn, and the SNAPSHOT requests and the stop that wait for a save.
// Sends: AskToSave (replicator); Stopped (bus). Must not know: what the machine contains.
#pragma once

#include <optional>
#include <vector>

#include "actors/state_machine/flusher.hpp"
#include "storage/machine/machine_state.hpp"

namespace raftbus {

// A save pauses applying, so a node waits for its turn, and meanwhile extends its journal. It saves
// without a turn if it is stopping, or if an operator waits and no leader answers. A cluster of an
// older version has no turns.
//
// Invariant: the timer runs in every phase except `idle`.
class MachineSaver {
public:
    // All references must outlive the saver.
    MachineSaver(Context& context, TimerTable& timers, KvView& state, Flusher& flusher,
                 Pacer& pacer)
        : context_(context),
          state_(state),
          flusher_(flusher),
          pacer_(pacer),
          repeat_(timers, state_timer::kSaveTurn, [this] { tell_leader(); }) {}

    // Passes a SNAPSHOT request to the flusher, once that flush will save the machine.
    void flush_with_save(std::uint64_t ask);
    // Sends Stopped when the machine is saved, or at once unless `saves`.
    void stop(bool saves);
    void on(const AskToSaveReply& reply);
    // Call one of these two after every burst. `caught_up`: no entry waits to be applied.
    void end_burst(bool caught_up);
    void end_burst_without_state();

private:
    enum class Phase : std::uint8_t {
        idle,
        waiting,      // The node asks for a turn.
        saving,       // A flush with a save is requested or running.
        catching_up,  // The node keeps its turn until it serves current data again.
    };

    MachineState& machine() { return state_.machine(); }
    void measure_save();
    void enter(Phase phase);
    void begin_save();
    void tell_leader();
    void finish_stop();

    Context& context_;
    KvView& state_;
    Flusher& flusher_;
    Pacer& pacer_;
    Phase phase_ = Phase::idle;
    Moment since_;  // The start of the phase or, while waiting, the leader's last answer.
    Timer repeat_;
    bool handed_over_ = false;
    std::optional<Moment> save_began_;
    std::vector<std::uint64_t> asks_;  // The gateway bounds their number.
    bool stopping_ = false;
    bool owes_stopped_ = false;
};

}  // namespace raftbus
