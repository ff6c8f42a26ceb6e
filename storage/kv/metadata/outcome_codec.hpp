// SPDX-License-Identifier: MPL-2.0
// outcome_codec: the bytes in which a session remembers the outcome of a write.
//
// The size of these bytes decides which outcomes a session forgets, so the encoding of each cluster
// version is part of the replicated state and must never change. Must not know: sessions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "messages/local/state.hpp"

namespace raftbus {

// Encodes the outcome of an executed command as a cluster of that version does.
std::string encode_outcome(const CommandOutcome& outcome, std::uint32_t version);
// Reads the encoding of any version. Returns nullopt if the bytes are not an outcome.
std::optional<CommandOutcome> decode_outcome(std::string_view bytes);

}  // namespace raftbus
