// SPDX-License-Identifier: MPL-2.0
// machine_entries: the entries and the damaged commands that a cluster could give a user's machine.
#pragma once

#include <string>
#include <string_view>

#include "base/random.hpp"
#include "storage/machine/machine_image.hpp"

namespace raftbus::sim {

// Draws the entries of one cluster's life. Index, time and version never decrease. The seed chooses
// the usual pause between commands, from a millisecond to minutes; a few pauses last hours or
// weeks.
class MachineEntries {
public:
    // The version rises from `first_version` to `last_version` within about `commands` entries.
    MachineEntries(std::uint64_t seed, std::uint64_t commands, std::uint32_t first_version,
                   std::uint32_t last_version);

    // Returns the time of the next command.
    WallTime draw_time();
    // Returns an entry without bytes. Its time is `time`, unless the previous entry's is later.
    MachineCommand entry_at(WallTime time);

private:
    Random random_;
    const std::uint64_t commands_per_version_;
    const std::uint32_t last_version_;
    const std::uint64_t usual_pause_us_;
    MachineCommand last_;
};

// Returns the command as a faulty client could send it. `other` is another valid command.
std::string damaged_command(std::string command, std::string_view other, Random& random);

}  // namespace raftbus::sim
