// SPDX-License-Identifier: MPL-2.0
// trails: completes a node's audit and archive at an orderly stop.
#pragma once

#include <spdlog/logger.h>

#include <optional>

#include "actors/state_machine/state_machine.hpp"
#include "os/clock.hpp"

namespace raftbus::cli {

// Call it after the node's threads have ended. `caught_up`: the node has applied its whole log.
inline void finish_trails(StateMachine& machine, std::optional<AuditFiles>& audit,
                          std::optional<AuditFiles>& archive, bool caught_up, spdlog::logger& log) {
    const auto written = [&](const Status& status, const AuditFiles& files) {
        if (!status)
            log.error("the {} lacks the last changes before this stop: {}", files.name(),
                      status.error().message);
        return status.ok();
    };
    if (audit) written(machine.audit_writer().finish(*audit, wall_now()), *audit);
    if (!archive) return;
    TrailWriter& writer = machine.archive_writer();
    if (written(writer.finish(*archive, wall_now()), *archive) && caught_up &&
        archive->through() == writer.last())
        written(archive->mark_stop(wall_now()), *archive);
}

}  // namespace raftbus::cli
