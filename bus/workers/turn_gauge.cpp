// SPDX-License-Identifier: MPL-2.0
#include "bus/workers/turn_gauge.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/os/clock.hpp"
#include "messages/catalog.hpp"
#include "messages/text.hpp"

namespace raftbus {

void TurnGauge::look() {
    unmeasured_ = {};
    used_ = thread_time();
}

// The processor time since the last reading, but no more than the turn lasted.
void TurnGauge::measure(Moment now) {
    const Duration before = used_;
    look();
    turn_.took = std::min(used_ - before, now - began_);
    if (turn_.took > longest_.took) longest_ = turn_;
}

std::string to_text(const Turn& turn) {
    if (turn.took == Duration::zero()) return {};
    const std::string actor(to_string(turn.actor));
    switch (turn.kind) {
        case TurnKind::message:
            if (turn.actor == ActorName::bus) return actor;
            return fmt::format("{}, {}", actor, name_of(turn.which));
        case TurnKind::timer:
            return fmt::format("{}, timer {}", actor, turn.which);
        case TurnKind::job:
            return fmt::format("{}, end of job {}", actor, turn.which);
        case TurnKind::drained:
            return fmt::format("{}, drained", actor);
    }
    return actor;
}

}  // namespace raftbus
