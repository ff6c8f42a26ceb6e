// SPDX-License-Identifier: MPL-2.0
#include "node/startup/trails.hpp"

#include <fmt/format.h>

#include "actors/state_machine/state_machine.hpp"
#include "base/os/clock.hpp"
#include "base/program/failure.hpp"

namespace raftbus::node {

std::optional<AuditFiles> open_trail(const AuditOptions& options, const NodeData& data,
                                     spdlog::logger& log) {
    if (options.directory.empty()) return std::nullopt;
    AuditFiles files = or_refuse(AuditFiles::open(
        options,
        fmt::format("node {} of cluster {}", data.identity.node.value, data.identity.cluster)));
    const LogIndex end = std::max(data.log->recovered().last.index, data.identity.rejoin_at);
    if (const std::string aside = or_refuse(files.set_aside_beyond(end)); !aside.empty())
        log.warn(
            "the {} extends beyond revision {}, where this node's data ends; moved those files to "
            "{}",
            options.name, end.value, aside);
    return files;
}

void finish_trails(NodeData& data, spdlog::logger& log) {
    StateMachine& machine = data.recorder->state_machine();
    const bool caught_up = data.log->last() == data.state->applied();
    const auto written = [&](const Status& status, const AuditFiles& files) {
        if (!status)
            log.error("the {} lacks the last changes before this stop: {}", files.name(),
                      status.error().message);
        return status.ok();
    };
    if (data.audit) written(machine.audit_writer().finish(*data.audit, wall_now()), *data.audit);
    if (!data.archive) return;
    TrailWriter& writer = machine.archive_writer();
    if (written(writer.finish(*data.archive, wall_now()), *data.archive) && caught_up &&
        data.archive->through() == writer.last())
        written(data.archive->mark_stop(wall_now()), *data.archive);
}

}  // namespace raftbus::node
