// SPDX-License-Identifier: MPL-2.0
// compressibility: estimates from a sample whether blocks are worth compressing. Encrypted or
// compressed values are not, and the attempt takes a third of the time for writing them.
#pragma once

#include <span>
#include <string_view>

namespace raftbus {

// Returns true if LZ4 would probably save at least an eighth of the bytes.
bool worth_compressing(std::span<const std::string_view> blocks);

}  // namespace raftbus
