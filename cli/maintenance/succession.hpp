// SPDX-License-Identifier: MPL-2.0
// succession: restore --successor, which lets the clients of a backup's cluster move to a new one.
#pragma once

#include "cli/maintenance/state_copy.hpp"

namespace raftbus::cli {

extern const OptionSpec kSuccessorOption;

// Has the predecessors that a restore will name: none, unless the command has that option.
class Succession {
public:
    // Changes nothing. Throws Failure if the backup or the cluster does not allow the option.
    Succession(Session& session, const StateCopy& copy);

    // Call it last, because clients may move at once, and must find all their data.
    void announce() const;

private:
    Session& session_;
    std::string predecessors_;  // Commas separate the IDs.
};

}  // namespace raftbus::cli
