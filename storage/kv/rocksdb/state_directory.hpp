// SPDX-License-Identifier: MPL-2.0
// state_directory: the directory of a durable state, and those next to it.
//
// Owns: their names, and the cleanup after starts and crashes. Must not know: RocksDB, what the
// files hold.
#pragma once

#include <string>
#include <string_view>

#include "base/result.hpp"

namespace raftbus::state_directory {

inline constexpr std::string_view kFlushFile = "flush.pending";  // a name that RocksDB ignores
// Directories next to it: the state before an installation, and a snapshot received or sent.
inline constexpr std::string_view kOldSuffix = "-old";
inline constexpr std::string_view kIncomingSuffix = "-incoming";
inline constexpr std::string_view kSnapshotSuffix = "-snapshot";

// True if the message says that this process, or the machine, has too many open files.
bool too_many_open(std::string_view message);

// An error text with the cause, and what to check.
std::string inaccessible(const std::string& directory, const std::string& cause);

// Names the file that is missing: CURRENT, which says which list of files is valid, or that list.
// Without them RocksDB would start over, and remove the remaining files. Empty if neither is.
std::string missing_list(const std::string& directory);

// Creates the directory with its parents, if needed, makes its name durable, and removes leftovers.
// The error names the directory, the cause and the next step.
Status prepare(const std::string& directory);

}  // namespace raftbus::state_directory
