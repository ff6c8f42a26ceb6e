// SPDX-License-Identifier: MPL-2.0
#include "node/startup/start_report.hpp"

#include <fmt/format.h>

#include "node/config/memory_budget.hpp"
#include "node/startup/node_data.hpp"

namespace raftbus::node {

void log_settings(const NodeSettings& settings, spdlog::logger& log) {
    for (const DerivedOption& option : settings.derived)
        log.info("{} is {}, which follows from {}", option.name, option.value, option.cause);
    if (const std::string warning = memory_warning(settings); !warning.empty())
        log.warn("{}", warning);
}

void log_start(spdlog::logger& log, const NodeData& data, const std::string& path) {
    const RecoveredLog& recovered = data.log->recovered();
    const bool empty = recovered.last.index < data.log->first();
    log.info("{}: term {}, log {}, state at {}{}", path, recovered.hard_state.term.value,
             empty ? "empty"
                   : fmt::format("{} to {}", data.log->first().value, recovered.last.index.value),
             data.state->applied().index.value,
             recovered.torn_bytes == 0 ? std::string{}
                                       : fmt::format(", truncated {} bytes of an unfinished write",
                                                     recovered.torn_bytes));
}

}  // namespace raftbus::node
