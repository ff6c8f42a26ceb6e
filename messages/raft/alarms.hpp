// SPDX-License-Identifier: MPL-2.0
// alarms: the conditions that make a member unhealthy, which every node reports for all members.
//
// A full disk can prevent appending, and a damaged state applies nothing, so these two alarms
// travel in the leader's heartbeats. The others are replicated state
// (storage/kv/metadata/quotas.hpp).
#pragma once

#include <cstdint>
#include <string_view>

#include "base/fields.hpp"
#include "base/types.hpp"

namespace raftbus {

enum class AlarmCause : std::uint8_t {
    disk,    // The node's disk has no room for the log.
    state,   // The node's state is damaged, or has diverged.
    quota,   // The backend quota has refused a write, or is exceeded.
    manual,  // A client has raised the alarm.
};

constexpr std::string_view name_of_cause(AlarmCause cause) {
    switch (cause) {
        case AlarmCause::disk:
            return "disk";
        case AlarmCause::state:
            return "state";
        case AlarmCause::quota:
            return "quota";
        case AlarmCause::manual:
            return "manual";
    }
    return "unknown";  // A newer leader has sent it.
}

struct NodeAlarm {
    NodeId node;
    AlarmCause cause = AlarmCause::disk;
    RAFTBUS_FIELDS(NodeAlarm, node, cause);
};

}  // namespace raftbus
