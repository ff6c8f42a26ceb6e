// SPDX-License-Identifier: MPL-2.0
// sole_survivor: makes one node the only voter of its cluster, when the majority is lost for good.
//
// Owns: what the new configuration says, and how it is written to the log. Must not know: whether
// that is wise. Entries that the others committed and this node never received are lost.
#pragma once

#include <optional>
#include <vector>

#include "base/result.hpp"
#include "messages/raft/membership.hpp"
#include "storage/inspection.hpp"

namespace raftbus {

struct SoleSurvivor {
    Configuration configuration;  // this node is the only voter; all others are removed
    Term term;                    // of the configuration's entry: above any that this node knows
    LogIndex end;                 // of the log; the indexes from there up to `index` stay unused
    LogIndex index;               // of the configuration's entry
    WallTime time;                // of the cluster, which never falls in a log
};

// `found` is a directory without damage. `random` tells the new incarnation from all others. Its
// revisions are also greater than those that `wall_time` stands for. The error says why it cannot
// be done.
Result<SoleSurvivor> plan_sole_survivor(const Inspection& found, std::uint64_t random,
                                        WallTime wall_time = {});

// Appends the plan to the log, durably. A crash leaves all of it or nothing; it can then be planned
// and done again. After an error, which names the obstacle, the membership is unchanged.
Status become_sole_survivor(Disk& disk, const Inspection& found, const SoleSurvivor& plan,
                            const LogOptions& options = {});

}  // namespace raftbus
