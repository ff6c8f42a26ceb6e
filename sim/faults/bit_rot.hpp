// SPDX-License-Identifier: MPL-2.0
// bit_rot: a bit of a log's files changes on the disk.
//
// Owns: the choice of a bit whose change the log promises to find (storage/formats.md): not
// one of the last group of writes, where damage looks like an unfinished write, nor one that is
// vouched for only by a seal, which a power loss may remove.
#pragma once

#include "base/random.hpp"
#include "sim/sim_disk.hpp"

namespace raftbus::sim {

// False, and nothing is changed, if the log has no such bit, or the disk has just failed.
bool rot_a_bit(SimDisk& disk, std::uint64_t identity, Random& random);

}  // namespace raftbus::sim
