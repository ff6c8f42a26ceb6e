// SPDX-License-Identifier: MPL-2.0
// watch_phase: the phases of a watch in the gateway, and their order. A watch can end in any phase.
//
//   Starting --------------------------+--> CatchingUp <--> Present
//       |                              |        |              |
//       +--> Checking --> Checked -----+        v              |
//                                      |    LeftBehind <-------+
//                                      |       |  ^
//                                      |       v  |
//                                      +---- Resuming
#pragma once

#include <optional>
#include <variant>

#include "actors/gateway/requests/in_flight.hpp"

namespace raftbus::watch_phase {

// In the first three phases, the WATCH request is in flight, and the client has received nothing.

// The state machine has been asked to begin the watch.
struct Starting {
    RequestKey request;
    RAFTBUS_STATE(request);
};
// The state machine does not know the watch's revision or incarnation. This node may lag behind, so
// the leader has been asked for the newest revision.
struct Checking {
    RequestKey request;
    RAFTBUS_STATE(request);
};
// The state machine has been asked again, and its answer is final.
struct Checked {
    RequestKey request;
    LogIndex newest;  // The leader's answer.
    RAFTBUS_STATE(request, newest);
};
// The watch receives past changes, at the pace of its client.
struct CatchingUp {};
// The client's queue has all changes up to the applied index.
struct Present {};
// The watch waits for its client's queue to drain. The state machine does not know its number.
struct LeftBehind {};
// The state machine has been asked to continue where the watch was left behind.
struct Resuming {};

using Any = std::variant<Starting, Checking, Checked, CatchingUp, Present, LeftBehind, Resuming>;

template <class... Phases>
bool is(const Any& phase) {
    return (std::holds_alternative<Phases>(phase) || ...);
}

inline bool may_change(const Any& from, const Any& to) {
    if (is<Checking>(to)) return is<Starting>(from);
    if (is<Checked>(to)) return is<Checking>(from);
    if (is<CatchingUp>(to)) return is<Starting, Checked, Present, Resuming>(from);
    if (is<Present>(to)) return is<CatchingUp>(from);
    if (is<LeftBehind>(to)) return is<CatchingUp, Present, Resuming>(from);
    return is<Resuming>(to) && is<LeftBehind>(from);
}

// Returns the WATCH request, or nullopt if the watch has begun.
inline std::optional<RequestKey> unanswered(const Any& phase) {
    if (const auto* starting = std::get_if<Starting>(&phase)) return starting->request;
    if (const auto* checking = std::get_if<Checking>(&phase)) return checking->request;
    if (const auto* checked = std::get_if<Checked>(&phase)) return checked->request;
    return std::nullopt;
}

}  // namespace raftbus::watch_phase
