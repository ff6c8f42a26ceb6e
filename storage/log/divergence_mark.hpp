// SPDX-License-Identifier: MPL-2.0
// divergence_mark: the file that records a verdict against this node's state
// (storage/formats.md). The file exists only while the state has diverged.
#pragma once

#include <optional>

#include "messages/local/state.hpp"
#include "storage/disk/disk.hpp"

namespace raftbus {

inline constexpr const char* kDivergenceFile = "diverged";

// A damaged file counts as a divergence without details, which the next verdict confirms or ends.
std::optional<Divergence> load_divergence(Disk& disk);

// Writes or removes the file. The change is durable when the function returns true. It returns
// false if the disk is full.
bool save_divergence(Disk& disk, const std::optional<Divergence>& diverged);

}  // namespace raftbus
