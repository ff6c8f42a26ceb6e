// SPDX-License-Identifier: MPL-2.0
// faults: what can happen to a simulated cluster.
//
// Owns: the kinds, their names and meanings. Must not know: when they occur (plan), how they are
// caused (nemesis).
//
// A new kind is added at the end, so that without it the plans of all seeds stay the same.
#pragma once

#include <bitset>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace raftbus::sim {

// meaning_of() explains each.
enum class Fault : std::uint8_t {
    // weather: all the time
    delay,
    loss,
    duplicate,
    reorder,
    // strikes: at some moment, for some time
    cut,
    partition,
    clog,
    disconnect,
    crash,
    power,
    slow_disk,
    hang,
    sync_error,
    full_disk,
    rot,
    clock,
    jump,
    pause,
    elect,
    stop,
    membership,
    repair,
    chase,
    suspend,
    restore,
    forge,
    // weather again
    proxy,
    // and strikes
    lost_disk,
    state_rot,
    move,
    mixed_disks,
    old_disk,
    recover,
    // weather
    keys,
    store,
    // a phase of its own
    overload,
};
inline constexpr std::size_t kFaults = 36;
using Faults = std::bitset<kFaults>;

std::string_view to_string(Fault fault);
// "a sync fails"
std::string_view meaning_of(Fault fault);
std::optional<Fault> fault_from_text(std::string_view name);
std::string to_text(const Faults& faults);  // "delay,loss"
inline bool has(const Faults& faults, Fault fault) {
    return faults[static_cast<std::size_t>(fault)];
}

}  // namespace raftbus::sim
