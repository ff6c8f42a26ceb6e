// SPDX-License-Identifier: MPL-2.0
// descendants: finds and signals the processes below this one.
//
// The caller must be a subreaper, so that a process whose parent has ended stays its descendant.
// Must not know: why they have to end.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <vector>

namespace raftbus::cli {

struct Descendant {
    pid_t pid = 0;
    pid_t parent = 0;
    std::string name{};
    bool is_hidden = false;  // /proc omits the process (hidepid), so its name is unknown.
    bool is_zombie = false;  // Other threads of the process may still run.
};

// Makes this process a subreaper. Throws Failure if its descendants could not be found.
void adopt_orphans();

// Parents come first, so that a script that is signalled in this order does not begin its next step
// when a child ends. A hidden child of a hidden process is found only after its parent has ended.
// With `pipe`, which is an inode, the result omits the processes that have certainly closed it.
std::vector<Descendant> find_descendants(std::optional<ino_t> pipe = std::nullopt);

// Kills the results of find_descendants until none is left that this user may signal.
void kill_descendants(std::optional<ino_t> pipe = std::nullopt);

}  // namespace raftbus::cli
