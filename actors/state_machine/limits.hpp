// SPDX-License-Identifier: MPL-2.0
// limits: the default bounds on the work and the memory of the state machine.
#pragma once

#include <cstdint>

namespace raftbus {

// The size of one ReadLog for watches. It is small, so that storage soon returns to its writes, and
// the state machine to applying entries.
inline constexpr std::uint64_t kPastPieceBytes = 256 << 10;
// The units of work (storage/kv/work.hpp) in one burst, which then takes a few milliseconds.
inline constexpr std::uint64_t kStateWorkMax = 60'000;
// The maximum size of the transaction results that wait until their batch is applied.
inline constexpr std::uint64_t kTxnAnswerBytesMax = 256 << 20;

}  // namespace raftbus
