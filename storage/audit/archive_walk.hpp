// SPDX-License-Identifier: MPL-2.0
// archive_walk: visits the lines of an archive in order.
//
// Owns: the proof that no line is missing, and the search in the subdirectories to which a node has
// moved the files of an earlier history. Must not know: what the lines mean.
#pragma once

#include "storage/audit/changes.hpp"

namespace raftbus {

struct ArchiveWalk {
    LogIndex reached;  // every line up to this revision was visited
    WallTime stopped;  // the node was stopped at `reached` at that time; 0: that is not known
    WallTime
        confirmed;  // A quorum had nothing after `reached` up to that time; 0: that is not known.
    std::string fault;  // why the walk could not continue; empty: it ended as asked, or at the end
};

// Returns false to end the walk before that line.
using VisitLine = std::function<bool(const ArchiveLine&)>;

// Visits the lines of one incarnation with revisions after `after` and up to `up_to`, each once.
ArchiveWalk walk_archive(const std::string& directory, std::uint64_t incarnation, LogIndex after,
                         LogIndex up_to, const VisitLine& visit);

}  // namespace raftbus
