// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/machine/machine_keeper.hpp"

#include <algorithm>
#include <utility>

#include "storage/kv/metadata/parts.hpp"
#include "storage/machine/machine_host.hpp"

namespace raftbus {

void MachineKeeper::begin() {
    state_.machine().defer_saves();
    applying_since_.reset();
    hashed_at_.reset();
    wakes_ = events_ = 0;
}

// A node that catches up passes many periods in a moment, and must not hash in each of them.
void MachineKeeper::applying() {
    MachineState& machine = state_.machine();
    if (!hashed_at_ || context_.now() - *hashed_at_ >= machine.hash_period() / 2)
        machine.permit_hash();
    if (applying_since_) return;
    applying_since_ = context_.now();
    commands_ = machine.counts().commands;
}

// The leader logs the time while anything can expire. A machine may have deadlines that the node
// does not know, so it counts as something that expires in the far future.
void MachineKeeper::complete(Applied& applied) {
    if (!state_.damage().empty()) return;  // The machine may not have been loaded.
    MachineState& machine = state_.machine();
    if (MachineHost* host = machine.type().host) host->store_replies();
    machine.defer_saves();
    report_hash();
    machine.hash_if_due(applied.clock);
    report_hash();
    mark_actions();
    applied.due = applied.due.value_or(WallTime(INT64_MAX));
    if (state_.parts().old.no_machine_actions) return;
    if (const std::optional<WallTime> tick = machine.tick_time(); tick && tick <= applied.due) {
        applied.due = tick;
        applied.needs_ticks = true;
    }
}

void MachineKeeper::report_hash() {
    const std::optional<MachineHashed> hashed = state_.machine().take_hash();
    if (!hashed) return;
    hashed_at_ = context_.now();
    verdicts_.hashed(*hashed);
    context_.tell(ActorName::replicator, *hashed);
}

void MachineKeeper::mark_actions() {
    const MachineCounts counts = state_.machine().counts();
    const std::uint64_t wakes = counts.wakes - std::exchange(wakes_, counts.wakes);
    const std::uint64_t events = counts.events - std::exchange(events_, counts.events);
    if ((wakes == 0 && events == 0) || !context_.traced()) return;
    context_.mark(context_.cause().request,
                  std::string(wakes > 0 ? "Wake" : "Publish") + " machine (" +
                      std::to_string(events) + (events == 1 ? " event)" : " events)"),
                  {});
}

// The time of a handler is constant, so commands are measured up to the end of their burst.
void MachineKeeper::end_burst(bool usable, bool caught_up) {
    const std::optional<Moment> since = std::exchange(applying_since_, std::nullopt);
    if (!usable) return saver_.end_burst_without_state();
    MachineState& machine = state_.machine();
    if (since && machine.counts().commands != commands_ && !machine.saving())
        machine.add_replay_time(context_.now() - *since);
    if (MachineHost* host = machine.type().host) host->flushed(state_.flushed().index.value);
    saver_.end_burst(caught_up);
}

}  // namespace raftbus
