// SPDX-License-Identifier: MPL-2.0
// log_mark: the evidence that a data directory has had a log (storage/formats.md).
//
// Until the first flush, only the log has the node's data, so a directory that has lost its log
// would look new. The mark is an empty file, which is created after the first segment and removed
// before the last one. Its name has the directory's id. A repair changes that id, and so cancels
// the mark even in a release that does not know the file.
#pragma once

#include <cstdint>
#include <string_view>

#include "storage/disk/disk.hpp"

namespace raftbus {

bool is_log_mark(std::string_view name);
bool has_log_mark(Disk& disk, std::uint64_t directory_id);

// Replaces the mark of any other id. The mark is durable on return, unless the disk is full.
void save_log_mark(Disk& disk, std::uint64_t directory_id);
void remove_log_marks(Disk& disk);

}  // namespace raftbus
