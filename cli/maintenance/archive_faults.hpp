// SPDX-License-Identifier: MPL-2.0
// archive_faults: finds what has happened to a copy of an archive on its way to a restore.
//
// Owns: the explanations for a wrong directory, and for files that were compressed or converted.
// Must not know: the lines of an archive.
#pragma once

#include <string>

#include "messages/types.hpp"

namespace raftbus::cli {

// Returns the likely cause why the archive cannot be read, in parentheses after a space. Empty if
// the directory and its files look normal.
std::string archive_copy_fault(const std::string& directory);

// Describes a file with revisions after `reached` that the reader has skipped because of its name,
// such as archive-N.tsv.gz. Empty if no such file exists.
std::string unread_archive_file(const std::string& directory, LogIndex reached);

}  // namespace raftbus::cli
