// SPDX-License-Identifier: MPL-2.0
// stored_promise: how long a node must not vote after a restart (storage/formats.md).
//
// The length is part of the name of an empty file. The file therefore needs no disk space, and no
// damaged content can shorten a promise.
#pragma once

#include "base/types.hpp"
#include "storage/disk/disk.hpp"

namespace raftbus {

// Returns the stored length, or zero. After an interrupted change, it returns the longer one.
Duration load_promise(Disk& disk);

// The length is durable when the function returns true. It returns false if the disk is full.
bool save_promise(Disk& disk, Duration length);

}  // namespace raftbus
