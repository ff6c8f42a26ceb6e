// SPDX-License-Identifier: MPL-2.0
// completion: candidates for the word at the cursor, for raftbus's own shell and for the system's
// shells.
#pragma once

#include <string>
#include <vector>

#include "clients/cpp/blocking/client.hpp"

namespace raftbus::cli {

// Words that begin with `word` and may follow `before` (without the program's name). Keys and nodes
// come from the cluster, within a short timeout; without a client they are left out.
std::vector<std::string> completions(const std::vector<std::string>& before,
                                     const std::string& word, blocking::Client* client);

}  // namespace raftbus::cli
