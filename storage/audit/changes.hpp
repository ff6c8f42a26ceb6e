// SPDX-License-Identifier: MPL-2.0
// changes: the archive: every change of a key with its value, in files that outlive the log. With a
// backup it restores the keys as of any later revision or moment.
//
// The files are like the audit's (files.hpp). A line is: revision, time of day in ms, time to live
// in ms, event, key, value, and the CRC32C of all that. Each write begins with "# incarnation ID".
//
// Owns: those lines, and the proof that none is missing between two revisions. Must not know: the
// log, backups.
#pragma once

#include <functional>

#include "storage/audit/files.hpp"
#include "storage/commands/changes.hpp"

namespace raftbus {

inline constexpr std::string_view kArchiveName = "archive";

void append_incarnation(std::string& lines, std::uint64_t incarnation);
void append_change(std::string& lines, const Change& change, WallTime now);

struct ArchiveSpan {
    std::uint64_t incarnation = 0;  // that the revisions belong to
    LogIndex after;
    std::optional<LogIndex> up_to;  // inclusive
    std::optional<WallTime> until;  // inclusive; with neither: all that there is
};
// Reports the changes in the span, in order, and returns the revision that they lead to. An error
// if the archive lacks any of them, or ends before `up_to`.
Result<LogIndex> read_archive(const std::string& directory, const ArchiveSpan& span,
                              ChangeSink& sink);

}  // namespace raftbus
