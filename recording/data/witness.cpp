// SPDX-License-Identifier: MPL-2.0
#include "recording/data/witness.hpp"

namespace raftbus::recording {

// The tape compares the step, so another call or other arguments end the replay.
SharedBytes Witness::recall(Asked asked) const {
    if (const auto recorded = tape_.next_asked()) {
        asked.ending = recorded->ending;
        asked.answer = recorded->answer;
    }
    write(asked);
    if (asked.ending == Asked::state_damaged) throw StateDamaged(std::string(asked.answer.view()));
    if (asked.ending == Asked::disk_failed) throw DiskFailed(std::string(asked.answer.view()));
    return asked.answer;
}

void Witness::note(Asked asked, const std::function<std::string()>& real) const {
    try {
        const Listening unheard(tape_, nullptr);
        asked.answer = SharedBytes::own(real());
    } catch (const DiskFailed& failed) {
        const bool damaged = dynamic_cast<const StateDamaged*>(&failed) != nullptr;
        asked.ending = damaged ? Asked::state_damaged : Asked::disk_failed;
        asked.answer = SharedBytes::copy(failed.what());
        write(asked);
        throw;
    }
    write(asked);
}

void Witness::write(const Asked& asked) const {
    std::string step;
    append_step(step, asked);
    (*tape_.listener())(step);
}

}  // namespace raftbus::recording
