// SPDX-License-Identifier: MPL-2.0
// applied_mark: how far the state had been applied at the last orderly stop. All of that is
// committed, so the next start applies it at once, without waiting for a leader.
//
// Owns: the file `applied`, text that a person can read. Must not know: the log; the caller checks
// that the log still holds that very entry.
#pragma once

#include <cstdint>

#include "base/types.hpp"
#include "storage/disk/disk.hpp"

namespace raftbus {

// Durable when it returns. Does nothing if the disk is full. `identity` is the log's.
void save_applied_mark(Disk& disk, std::uint64_t identity, EntryId applied);

// {0, 0} if there is no mark, it is damaged, or it belongs to another log.
EntryId load_applied_mark(Disk& disk, std::uint64_t identity);

}  // namespace raftbus
