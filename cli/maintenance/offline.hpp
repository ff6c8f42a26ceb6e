// SPDX-License-Identifier: MPL-2.0
// offline: shared by the verbs that work on a node's data directory while the node is down.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "cli/verb.hpp"
#include "storage/disk/disk.hpp"
#include "storage/inspection.hpp"

namespace raftbus::cli {

enum class Access { read, write };

// No node starts on the directory until the Disk is destroyed. Throws Failure if the directory does
// not exist or is in use.
std::unique_ptr<Disk> open_existing(const std::string& directory, Access access);
// Reads everything, and shows progress. Throws Failure if the directory is not a node's.
Inspection inspect_directory(const Session& session, Disk& disk, const std::string& directory);
void print_inspection(const Output& output, const std::string& directory, const Inspection& found);
// "[n1, n2, n3], by entry 12"
std::string members_text(const Inspection& found);

// "seg-0000000000000001, offset 4096: …"
std::string damage_line(const Damage& damage);

}  // namespace raftbus::cli
