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
    {"delay", "some messages are delayed"},
    {"loss", "some messages are lost"},
    {"duplicate", "some messages are delivered twice, the second time after a delay"},
    {"reorder", "some messages are reordered, even between the same two actors"},
    {"cut", "a link fails in one direction or in both"},
    {"partition", "the network splits into two groups of any size"},
    {"clog", "a link holds back all messages for a while, and then delivers them"},
    {"disconnect", "connections break while both nodes keep running"},
    {"crash", "one node, a majority or all nodes are killed"},
    {"power", "nodes lose power; unsynced writes are lost, torn or partly kept"},
    {"slow-disk", "disk operations take up to 100 times as long"},
    {"hang", "a disk sync takes several seconds"},
    {"sync-error", "a disk sync fails"},
    {"full-disk", "a disk runs out of free space, sometimes on an isolated node"},
    {"rot", "a bit flips in a node's log on disk"},
    {"clock", "the nodes' clocks run at different rates"},
    {"jump", "a node's wall clock jumps"},
    {"pause", "a process is paused"},
    {"elect", "a node is asked to start an election"},
    {"stop", "a node shuts down gracefully"},
    {"membership", "nodes are added, removed, promoted and demoted"},
    {"repair", "a node loses its data and is rebuilt from its peers"},
    {"chase", "each new leader is isolated in turn"},
    {"suspend", "a machine is suspended, and handles its queued messages when it resumes"},
    {"restore", "a new incarnation of the cluster starts, as after `raftbus restore`"},
    {"forge", "a member sends invalid messages"},
    {"proxy", "proxies drop some watch events"},
    {"lost-disk", "a node restarts with an empty disk, without notice to its peers"},
    {"state-rot", "a bit flips in a node's state, or in a snapshot that the node receives"},
    {"move", "addresses change: one node moves, two nodes swap, or all nodes move"},
    {"mixed-disks", "a node starts with a copy of another node's data, or two nodes swap data"},
    {"old-disk", "a rebuilt node restarts with its data from before the rebuild"},
    {"recover",
     "all nodes but one are lost, and the survivor continues, as after `raftbus recover`"},
    {"keys", "users are added, restricted, rotated and revoked while their clients send requests"},
    {"store",
     "clients use ranges, leases, quotas and past revisions while the history setting changes"},
    {"overload", "a second cluster gets up to ten times the writes that its disks can take"},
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
