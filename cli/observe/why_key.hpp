// SPDX-License-Identifier: MPL-2.0
// why_key: gathers the evidence for `raftbus trace why KEY`.
#pragma once

#include "cli/verb.hpp"
#include "observe/why/chain.hpp"

namespace raftbus::cli {

// Explains the last change of the key that the words name, as KEY or as `key KEY`. Throws Failure
// if the nodes know no change. Its advice then suggests one of the `questions` for a misspelling.
observe::Chain chain_of_key(const Session& session, const std::vector<std::string>& questions);

}  // namespace raftbus::cli
