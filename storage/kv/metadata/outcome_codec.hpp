// SPDX-License-Identifier: MPL-2.0
// outcome_codec: the bytes in which a session remembers the outcome of a write.
//
// The size of these bytes decides which outcomes a session forgets, so the encoding of each cluster
// version is part of the replicated state and must never change. Must not know: sessions.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "messages/local/state.hpp"
#include "storage/old/old_rules.hpp"

namespace raftbus {

// Encodes the outcome of an executed command as a cluster with these rules does.
std::string encode_outcome(const CommandOutcome& outcome, const OldRules& rules);
// Reads the encoding of any version. Returns nullopt if the bytes are not an outcome.
std::optional<CommandOutcome> decode_outcome(std::string_view bytes);

}  // namespace raftbus
