// SPDX-License-Identifier: MPL-2.0
#include "sim/faults/faults.hpp"

#include <algorithm>
#include <array>

namespace raftbus::sim {
namespace {

struct Named {
    std::string_view name, meaning;
};
constexpr std::array<Named, kFaults> kFaultNames{{
    {"delay", "some messages are late"},
    {"loss", "some messages are lost"},
    {"duplicate", "some messages come twice, the second time late"},
    {"reorder", "some messages overtake others, also of the same pair of actors"},
    {"cut", "a link is cut, in one direction or both"},
    {"partition", "two groups of any size cannot reach each other"},
    {"clog", "nothing gets through for a while; then all of it does"},
    {"disconnect", "connections break although both ends live"},
    {"crash", "processes are killed: one, a majority, all"},
    {"power", "the same, and what was not synced is lost, torn, or kept in part"},
    {"slow-disk", "a disk takes up to 100 times as long"},
    {"hang", "a sync takes seconds"},
    {"sync-error", "a sync fails"},
    {"full-disk", "a disk has no room, sometimes that of a node that is cut off"},
    {"rot", "a bit of the log changes on the disk"},
    {"clock", "clocks run at other rates"},
    {"jump", "the time of day jumps"},
    {"pause", "a process is paused"},
    {"elect", "a node is told to campaign"},
    {"stop", "a process is told to stop, and does so in an orderly way"},
    {"membership", "nodes join, leave, are promoted and demoted"},
    {"repair", "a node loses its data, and is rebuilt by its peers"},
    {"chase", "each new leader is cut off, again and again"},
    {"suspend", "a machine sleeps, and then handles what was sent to it meanwhile"},
    {"restore", "another incarnation of the cluster begins, as with `raftbus restore`"},
    {"forge", "a member sends invalid messages"},
    {"proxy", "proxies drop some of what watchers are told"},
    {"lost-disk", "a node comes back with an empty disk, and the others are not told"},
    {"state-rot", "a bit changes in a node's state, or in a snapshot that it gets"},
    {"move", "nodes come back at other addresses: one, two that swap them, or all"},
    {"mixed-disks", "a node starts on a copy of another's data, or two on each other's"},
    {"old-disk", "a node comes back with the data that it had before it was rebuilt"},
    {"recover", "all nodes but one are lost, and that one continues, as with `raftbus recover`"},
    {"keys", "names are added, narrowed, rotated and revoked while their clients ask"},
    {"store", "clients use ranges, leases, quotas and the past, while the history is changed"},
}};

}  // namespace

std::string_view to_string(Fault fault) {
    return kFaultNames[static_cast<std::size_t>(fault)].name;
}

std::string_view meaning_of(Fault fault) {
    return kFaultNames[static_cast<std::size_t>(fault)].meaning;
}

std::optional<Fault> fault_from_text(std::string_view name) {
    const auto found = std::find_if(kFaultNames.begin(), kFaultNames.end(),
                                    [&](const Named& fault) { return fault.name == name; });
    if (found == kFaultNames.end()) return std::nullopt;
    return static_cast<Fault>(found - kFaultNames.begin());
}

std::string to_text(const Faults& faults) {
    if (faults.none()) return "none";
    std::string text;
    for (std::size_t f = 0; f < kFaults; ++f)
        if (faults[f]) text += (text.empty() ? "" : ",") + std::string(kFaultNames[f].name);
    return text;
}

}  // namespace raftbus::sim
