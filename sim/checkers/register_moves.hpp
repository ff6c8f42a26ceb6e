// SPDX-License-Identifier: MPL-2.0
// register_moves: operations on one key, translated into moves of a register.
//
// Owns: what outcomes mean (docs/reference/protocol.md). Must not know: time, the search.
#pragma once

#include <span>
#include <vector>

#include "sim/checkers/history.hpp"
#include "sim/checkers/register_model.hpp"

namespace raftbus::sim {

// The common name of all values that no outcome and no condition mentions: they cannot be told
// apart.
inline constexpr ValueName kUnnamed = 1;

// One move per operation, in order. A write of unknown outcome becomes the move that it would be if
// it took effect; one that cannot have any, and a Get of unknown outcome, is not `possible`.
std::vector<RegisterMove> moves_of(std::span<const Operation* const> operations);

}  // namespace raftbus::sim
